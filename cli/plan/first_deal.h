/* The lanes that the workers have when a run begins (worker/deal/split.h). */
#ifndef MTPS_CLI_PLAN_FIRST_DEAL_H
#define MTPS_CLI_PLAN_FIRST_DEAL_H

#include "common/base/partition.h"
#include "common/base/status.h"

/* How the lanes are divided among the workers when a run begins. The lanes' gradients are added in a fixed binary
 * tree, so that the bits do not depend on that division. A worker sends one partial sum, a *part*, for each whole
 * subtree that its lanes form. */
struct first_deal {
    struct range lanes; /* the lanes of the busiest worker (most lanes, then most partial sums) */
    size_t parts;       /* the partial sums of gradients that the busiest worker sends */
    size_t all_parts;
};

enum status first_deal(size_t n_lanes, size_t n_workers, struct first_deal *out, struct error *err) MUST_USE;

#endif
