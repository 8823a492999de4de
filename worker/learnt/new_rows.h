/* A hot start that only continues a model trains on the periods that have new rows or labels
 * (data/prepared/learnt/slots.h). Otherwise a daily run on a growing folder would learn the first day
 * again and again, and overfit. */
#ifndef MTPS_WORKER_LEARNT_NEW_ROWS_H
#define MTPS_WORKER_LEARNT_NEW_ROWS_H

#include "data/prepared/learnt/record.h"
#include "worker/learnt/repeated_rows.h"
#include "worker/session/session.h"

/* Leader. Keeps only those periods of the checkpoint's record of learnt rows that still hold for the session's
 * model, and sets the record's plan to what the session may skip. `from` is NULL without a hot start. */
enum status new_rows_plan(struct session *s, struct ckpt *from, struct error *err) MUST_USE;
/* Collective. Makes s->train select the rows that a hot start learns, and records their periods as learnt. It
 * reduces `plan`, which says what may be skipped, to what the rows allow. A resume selects the same rows again. Only
 * the leader gets `repeats`. */
enum status new_rows_select(struct session *s, bool resumes, struct learnt_plan *plan, struct repeated_rows *repeats,
                            struct error *err) MUST_USE;
/* Whether the checkpoint's run continues a model, so that train.continued_epochs applies. */
bool new_rows_continue(struct ckpt *ckpt);

#endif
