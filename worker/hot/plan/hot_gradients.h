/* Estimates how large the gradients of a hot start are, relative to those of the checkpoint.
 * Adaptive optimisers divide by the size of past gradients, so a state from much larger
 * ones would stop all learning.
 *
 * The gradient of a table or block is a sum over the tasks that reach it. Each changed
 * setting gives a factor for its task. A factor is a range, because many are known only
 * roughly. Without a change it is exactly 1. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_GRADIENTS_H
#define MTPS_WORKER_HOT_PLAN_HOT_GRADIENTS_H

#include "model/blocks/graph.h"
#include "worker/hot/plan/hot_changes.h"

struct hot_factor {
    double low, high;  /* bounds of the factor; 0 and INFINITY if nothing is known */
    const char *cause; /* of the largest change, such as "task watch is removed" */
};
#define HOT_SAME_SIZE ((struct hot_factor){1, 1, NULL})

/* A factor anywhere between 1 and x. */
struct hot_factor hot_factor_up_to(double x, const char *cause);
struct hot_factor hot_factor_times(struct hot_factor a, struct hot_factor b);

/* Sets c->gradients, once the features and tasks are compared. `graph` is the new model's. */
enum status hot_gradients_make(struct hot_changes *c, const struct graph *graph, const struct fit *fit,
                               const struct fit *old_fit, struct error *err) MUST_USE;
void hot_gradients_close(struct hot_gradients *g);

/* What a gradient is of. A name is that of a block, or table/NAME for a table of the schema,
 * or task/NAME for what only that task trains. All tasks train a part with any other name. */
struct hot_gradient_of {
    const char *name, *old_name;
    bool has_task_columns; /* each task trains a column of its own */
    bool is_summed;        /* the optimiser sums squared gradients, and never forgets one */
};
/* The factor on the gradient of one example. */
struct hot_factor hot_gradients_factor(const struct hot_gradients *g, const struct hot_gradient_of *part);
/* The name of a task that trains the part and has other labels than before, or NULL. */
const char *hot_gradients_relabelled(const struct hot_gradients *g, const char *part);
/* The factor on the share that one example of the log has in the mean over a batch. */
struct hot_factor hot_gradients_share(const struct hot_gradients *g);

#endif
