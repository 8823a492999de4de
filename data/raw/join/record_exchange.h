/* Sends fixed-size records between the members of a team in bounded memory. The members
 * produce records until their buffers are full, swap them, and repeat until all are done. */
#ifndef MTPS_DATA_RAW_JOIN_RECORD_EXCHANGE_H
#define MTPS_DATA_RAW_JOIN_RECORD_EXCHANGE_H

#include <stdint.h>

#include "common/base/team.h"

struct record_exchange;

struct record_exchange_spec {
    const struct team *team;
    size_t size;     /* of a record, a multiple of 8 */
    uint64_t memory; /* bytes that a member may receive in one round */
    /* Calls record_exchange_send() a few times, or sets *done. */
    enum status (*produce)(void *arg, struct record_exchange *x, bool *done,
                           struct error *err);
    enum status (*consume)(void *arg, const void *record, struct error *err);
    void *arg;
};

/* Collective. A failure of either function at any member is returned by all. */
enum status record_exchange_run(const struct record_exchange_spec *spec,
                                struct error *err) MUST_USE;
void record_exchange_send(struct record_exchange *x, size_t member, const void *record);

#endif
