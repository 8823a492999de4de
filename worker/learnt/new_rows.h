/* Chooses the rows of a hot start that continues an unchanged model. It trains only on the periods (days or files)
 * that have new rows or labels (data/prepared/learnt/slots.h). Otherwise a daily run on a growing folder would learn
 * the first day again and again, and overfit. */
#ifndef MTPS_WORKER_LEARNT_NEW_ROWS_H
#define MTPS_WORKER_LEARNT_NEW_ROWS_H

#include "data/prepared/learnt/record.h"
#include "worker/learnt/repeated_rows.h"
#include "worker/session/session.h"

/* At the leader: prepares the session's record of learnt rows for a hot start from the checkpoint `from`, which is
 * NULL without a hot start. Of the periods (days or files) that the checkpoint has learnt, it keeps those that still
 * count as learnt for the session's model. It notes in s->learnt->plan whether the run may skip them. */
enum status new_rows_plan(struct session *s, struct ckpt *from, struct error *err) MUST_USE;
/* Collective. Restricts s->train to the rows that a hot start should learn, and records their periods (days or
 * files) as learnt. A resume selects the same rows again.
 *
 * `plan` is input and output: it first says whether rows that were learnt before may be skipped, and afterwards
 * whether they are. At the leader, *repeats gets the number of rows that are learnt a second time. */
enum status new_rows_select(struct session *s, bool resumes, struct learnt_plan *plan, struct repeated_rows *repeats,
                            struct error *err) MUST_USE;
/* Whether the checkpoint's run is a hot start that gives an unchanged model only new rows. train.continued_epochs
 * applies to such a run. */
bool new_rows_continue(struct ckpt *ckpt);

#endif
