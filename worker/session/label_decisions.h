/* Records among the run's decisions what follows from the statistics of each task's labels: whether they are
 * standardised, the weight of their loss, and how many placeholders are left out. */
#ifndef MTPS_WORKER_SESSION_LABEL_DECISIONS_H
#define MTPS_WORKER_SESSION_LABEL_DECISIONS_H

#include "data/feature/fit.h"

/* Records each task's label standardisation, loss weight and placeholders among the run's decisions. The leader
 * calls it after a hot start has copied the old label scales into `fit`. It also warns if a regression task's
 * weighted loss is far larger or far smaller than the other tasks'. */
void label_decisions_record(const struct settings *s, const struct fit *fit);

#endif
