/* The lanes that the workers have when a run begins (worker/deal/split.h). */
#ifndef MTPS_CLI_PLAN_FIRST_DEAL_H
#define MTPS_CLI_PLAN_FIRST_DEAL_H

#include "common/base/partition.h"
#include "common/base/status.h"

/* How the lanes are first divided among the workers. A worker sends one partial sum of gradients, a *part*, for each
 * whole subtree that its lanes form in the tree of sums. */
struct first_deal {
    struct range lanes; /* the lanes of the busiest worker (most lanes, then most partial sums) */
    size_t parts;       /* the partial sums of gradients that the busiest worker sends */
    size_t all_parts;
};

enum status first_deal(size_t n_lanes, size_t n_workers, struct first_deal *out, struct error *err) MUST_USE;

#endif
