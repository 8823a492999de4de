/* Hands the record of learnt rows (data/prepared/learnt/record.h) on from the source of a hot start to the new run. */
#ifndef MTPS_WORKER_LEARNT_SOURCE_RECORD_H
#define MTPS_WORKER_LEARNT_SOURCE_RECORD_H

#include "data/prepared/learnt/record.h"
#include "worker/session/session.h"

/* Whether the run loads anything. Only then does it inherit what its source has learnt. */
bool source_record_loads_weights(const struct settings *s);

/* Leader. Of the periods (days or files) that the checkpoint `from` has learnt, keeps those that still count as learnt
 * in the session's record. `from` is NULL without a hot start. s->learnt->plan.skips then says whether the run keeps
 * the source's whole model. */
enum status source_record_hand_on(struct session *s, struct ckpt *from, struct error *err) MUST_USE;
/* Leader. Drops those periods. */
enum status source_record_forget(struct session *s, struct error *err) MUST_USE;

/* Returns the tasks that the user's keys freeze during the first n_rows rows of the session's run (frozen_tasks()). */
uint64_t source_record_frozen(const struct session *s, struct ckpt *from, uint64_t n_rows);

#endif
