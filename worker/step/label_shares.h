/* The share of the rows that have a task's label, by which training divides the task's loss.
 *
 * It is one of the model's statistics, which a followed job takes from its first pass. But an event
 * log may have covered little of that pass, and the task would then outweigh the others in all later
 * ones. So a pass with far more labels has its own share. */
#ifndef MTPS_WORKER_STEP_LABEL_SHARES_H
#define MTPS_WORKER_STEP_LABEL_SHARES_H

#include "worker/session/session.h"

/* Fills shares[n_tasks] with the share of the session's training rows that have each task's label. Every worker gets
 * the same values. */
enum status label_shares_find(const struct session *s, double *shares, struct error *err) MUST_USE;

#endif
