/* Finds the evaluated rows, such as test rows, that also occur in the files counted before them, such as the
 * training files. Counters must count such a *copy* only once.
 *
 * A row is a copy if an earlier file has a row with the same group and time in every counter. Labels are not
 * compared, since rows that are only scored may lack them. If all evaluated rows are later than the earlier files'
 * rows, there can be no copies. Otherwise the sources are scanned again, and every process keeps a hash of each
 * earlier row in the period that both cover. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_COPIES_H
#define MTPS_DATA_COUNTERS_FINISHED_COPIES_H

#include "common/base/containers/buffer.h"
#include "common/base/containers/sets.h"
#include "data/counters/finished/pause.h"

/* The hashes of the rows that are counted before the evaluated files, to find evaluated rows that repeat them. Begin
 * with a zeroed struct. */
struct counter_copies {
    bool are_possible;
    double first, last;   /* the earliest and the latest time of the evaluated rows */
    struct buffer listed; /* the row hashes from this process, until counter_copies_share() */
    struct key_set hashes;
};
void counter_copies_close(struct counter_copies *c);

/* Finds out whether evaluated rows can repeat rows of the files counted before them, which they can only if the two
 * periods overlap, and stores the evaluated rows' period in `c`. Collective. A first scan must have put the times of
 * this process's rows into pauses[n]. */
enum status counter_copies_expect(struct counter_copies *c, struct counter_pause *pauses, size_t n,
                                  const struct team *team, struct error *err) MUST_USE;

/* For a row of the files that are counted first, appends its hash to a thread's list if its time lies in the period
 * of the evaluated rows, so that one of those may repeat it. rows[plan->n] are what each counter has read of the
 * row. */
void counter_copies_list(const struct counter_copies *c, const struct counter_plan *plan,
                         const struct counter_row *rows, struct buffer *list);
/* Adds the row hashes that one thread has gathered with counter_copies_list(). */
void counter_copies_add(struct counter_copies *c, const struct buffer *list);
/* Gives every process the row hashes of all. Collective, after the files that precede the evaluated ones are
 * scanned. */
enum status counter_copies_share(struct counter_copies *c, const struct team *team, struct error *err) MUST_USE;
/* Whether an evaluated row repeats one of the files that were counted before it. Any thread may ask. */
bool counter_copies_has(const struct counter_copies *c, const struct counter_plan *plan,
                        const struct counter_row *rows);

#endif
