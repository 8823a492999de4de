/* Reads from the plan of a hot start what is left of each old task. A task is *intact* if all weights that it read in
 * the source are loaded, and new parts start without effect on it. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_INTACT_H
#define MTPS_WORKER_HOT_PLAN_HOT_INTACT_H

#include "worker/hot/plan/hot_plan.h"

struct hot_remains {
    bool is_intact;
    bool has_new_weights; /* its scores depend on weights that have not been trained */
    /* The source's scores can stand for its labels: some table is loaded, the task does not retrieve, and its label,
     * loss, examples, unit and place in the funnel are the source's. */
    bool suits_scores;
    uint64_t n_frozen_steps; /* in which none of the loaded weights that it reads learn; UINT64_MAX: all */
};

/* Describes a task that the source has too. `m` is the model of the plan, with its changes, and `change` is what
 * hot_model_change() gives. */
enum status hot_remains_of(const struct hot_plan *p, const struct hot_model *m, enum model_change change, size_t task,
                           struct hot_remains *out, struct error *err) MUST_USE;

#endif
