/* The share of the rows that have a task's label, by which training divides the task's loss.
 *
 * A followed job measures it on its first pass. But if few of those rows had their late labels, the share is too
 * small, and the task would outweigh the others in all later passes. So a pass with far more labels uses its own
 * share. */
#ifndef MTPS_WORKER_STEP_LABEL_SHARES_H
#define MTPS_WORKER_STEP_LABEL_SHARES_H

#include "worker/session/session.h"

/* Fills shares[n_tasks] with the share of the session's training rows that have each task's label. Every worker gets
 * the same values. */
enum status label_shares_find(const struct session *s, double *shares, struct error *err) MUST_USE;

#endif
