/* Records among the run's decisions what follows from the statistics of each task's labels: whether they are
 * standardised, the weight of their loss, and how many placeholders are left out. */
#ifndef MTPS_WORKER_SESSION_LABEL_DECISIONS_H
#define MTPS_WORKER_SESSION_LABEL_DECISIONS_H

#include "data/feature/fit.h"

/* Records the decisions on labels at the leader, after a hot start has carried over its scales. It also warns of a
 * regression whose weight lets it drown the other tasks, or starves it. */
void label_decisions_record(const struct settings *s, const struct fit *fit);

#endif
