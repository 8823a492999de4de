/* Finds the evaluated rows that are copies of earlier rows, so that counters take them in only once.
 *
 * A row is a copy if an earlier one has the same group and time in every family of counters. Its outcomes do not
 * matter, since scored rows may lack them. Rows that only follow the earlier ones are never compared. Otherwise the
 * sources are scanned again, and every member keeps a hash of each earlier row of the period that they share. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_COPIES_H
#define MTPS_DATA_COUNTERS_FINISHED_COPIES_H

#include "common/base/containers/buffer.h"
#include "common/base/containers/sets.h"
#include "data/counters/finished/pause.h"

/* The hashes of earlier rows, by which their copies are found. Begin with a zeroed struct. */
struct counter_copies {
    bool are_possible;
    double first, last;   /* the times of the evaluated rows */
    struct buffer listed; /* this process's hashes of earlier rows, until they are shared */
    struct key_set hashes;
};
void counter_copies_close(struct counter_copies *c);

/* Finds whether copies are possible, and the period of the evaluated rows. Collective, after a first scan, whose
 * pauses[n] have this member's rows. */
enum status counter_copies_expect(struct counter_copies *c, struct counter_pause *pauses, size_t n,
                                  const struct team *team, struct error *err) MUST_USE;

/* Appends the hash of an earlier row to a thread's list, if it may have a copy. rows[plan->n] are what the counters
 * have read. */
void counter_copies_list(const struct counter_copies *c, const struct counter_plan *plan,
                         const struct counter_row *rows, struct buffer *list);
/* Adds the hashes that one thread has listed. */
void counter_copies_add(struct counter_copies *c, const struct buffer *list);
/* Gives every member the hashes of all. Collective, after the earlier rows are scanned. */
enum status counter_copies_share(struct counter_copies *c, const struct team *team, struct error *err) MUST_USE;
/* Whether an evaluated row is a copy of an earlier one. Any thread may ask. */
bool counter_copies_has(const struct counter_copies *c, const struct counter_plan *plan,
                        const struct counter_row *rows);

#endif
