/* Chooses the rows of a hot start that continues an unchanged model. It trains only on the periods (days or files)
 * that have new rows or labels (data/prepared/learnt/slots.h). Otherwise a daily run on a growing folder would learn
 * the first day again and again, and overfit. */
#ifndef MTPS_WORKER_LEARNT_NEW_ROWS_H
#define MTPS_WORKER_LEARNT_NEW_ROWS_H

#include "data/prepared/learnt/record.h"
#include "worker/learnt/repeated_rows.h"
#include "worker/session/session.h"

/* Leader. The checkpoint records which periods (days or files) it has learnt. This keeps the periods that still
 * count as learnt for the session's model, and notes in the record's `plan` whether the run may skip them. `from` is
 * NULL without a hot start. */
enum status new_rows_plan(struct session *s, struct ckpt *from, struct error *err) MUST_USE;
/* Collective. Makes s->train select the rows that a hot start learns, and records their periods (days or files) as
 * learnt. On entry `plan` says whether learnt rows may be skipped, and on return what the run really does with these
 * rows. A resume selects the same rows again. Only the leader gets `repeats`, the rows that are learnt a second
 * time. */
enum status new_rows_select(struct session *s, bool resumes, struct learnt_plan *plan, struct repeated_rows *repeats,
                            struct error *err) MUST_USE;
/* Whether the checkpoint's run is a hot start that gives an unchanged model only new rows. train.continued_epochs
 * applies to such a run. */
bool new_rows_continue(struct ckpt *ckpt);

#endif
