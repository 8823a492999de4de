/* Sends records between the processes of a team in bounded memory. They fill buffers, swap
 * them in a *round*, and repeat until all are done:
 *
 *   enum status st = record_exchange_begin(&x, err);
 *   while (st == ST_OK && more to send) {
 *       append whole records to record_exchange_to(&x, member);
 *       st = record_exchange_sent(&x, err);
 *   }
 *   return record_exchange_end(&x, st, err);
 *
 * Records from one process to another keep their order. A failure in any process is returned by
 * record_exchange_end() at all of them. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_RECORD_EXCHANGE_H
#define MTPS_DATA_COUNTERS_FINISHED_RECORD_EXCHANGE_H

#include <stdint.h>

#include "common/base/team.h"

/* An all-to-all exchange of records between processes, in rounds of bounded size. Set the first four members, and
 * zero the rest. */
struct record_exchange {
    const struct team *team;
    uint64_t memory; /* bytes that a process may receive in one round */
    team_take *take; /* receives whole records, whose sizes are multiples of 8 */
    void *arg;
    struct buffer *out;    /* [team size] the records to send to each process */
    struct buffer *filled; /* the buffer that records are being appended to, from byte `filled_from` on */
    size_t filled_from;
    uint64_t round_bytes, most_round_bytes;
    bool all_done, has_failed;
};

enum status record_exchange_begin(struct record_exchange *x, struct error *err) MUST_USE;
struct buffer *record_exchange_to(struct record_exchange *x, size_t member);
/* Call it after appending records. If the buffers are full, it exchanges them with the other processes. */
enum status record_exchange_sent(struct record_exchange *x, struct error *err) MUST_USE;
/* Keeps exchanging records until all processes have called this. `mine` is this process's status. */
enum status record_exchange_end(struct record_exchange *x, enum status mine, struct error *err) MUST_USE;

#endif
