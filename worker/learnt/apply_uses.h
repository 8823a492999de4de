/* Carries out what a hot start has decided on its rows, in a new run and in its resumes alike. */
#ifndef MTPS_WORKER_LEARNT_APPLY_USES_H
#define MTPS_WORKER_LEARNT_APPLY_USES_H

#include "worker/learnt/comparison.h"

/* Collective. By c->plan and c->uses, leaves out the training rows from which no task learns, and fills the data set's
 * uses of labels, if it has any. The rows must have been compared if the plan skips some. */
enum status apply_uses(struct row_comparison *c, struct error *err) MUST_USE;

#endif
