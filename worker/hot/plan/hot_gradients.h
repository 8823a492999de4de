/* Estimates how large the gradients of a hot start are, relative to those of the checkpoint. Adaptive optimisers
 * divide by the size of past gradients, so an optimiser's state from much larger ones would stop all learning.
 *
 * The gradient of a table or block is a sum over the tasks that reach it. Each changed setting gives a factor for
 * its task. A factor is a range, because many are known only roughly. Without a change it is exactly 1. */
#ifndef MTPS_WORKER_HOT_PLAN_HOT_GRADIENTS_H
#define MTPS_WORKER_HOT_PLAN_HOT_GRADIENTS_H

#include "model/blocks/graph.h"
#include "worker/hot/plan/hot_changes.h"

struct hot_factor {
    double low, high;  /* bounds on the new gradient's size over the old one's; 0 and INFINITY if unknown */
    const char *cause; /* the reason for the largest change, such as "task watch is removed" */
};
#define HOT_SAME_SIZE ((struct hot_factor){1, 1, NULL})

/* Returns a factor on a gradient's size that lies anywhere between 1 and x. */
struct hot_factor hot_factor_up_to(double x, const char *cause);
struct hot_factor hot_factor_times(struct hot_factor a, struct hot_factor b);

/* Estimates how the gradients' sizes change, into c->gradients. Call it once the features and tasks are compared
 * with the checkpoint's. `graph` is the new model's. */
enum status hot_gradients_make(struct hot_changes *c, const struct graph *graph, const struct fit *fit,
                               const struct fit *old_fit, struct error *err) MUST_USE;
void hot_gradients_close(struct hot_gradients *g);

/* Names the block or table whose gradient is asked about, in the new model and in the checkpoint. A name is that of
 * a block, table/NAME for a table of the schema, or task/NAME for what only that task trains. Anything with another
 * name is assumed to be trained by all tasks. */
struct hot_gradient_of {
    const char *name, *old_name;
    bool has_task_columns; /* the weights have a column for each task, which only that task trains */
    bool is_summed;        /* the optimiser sums squared gradients, and never forgets one */
};
/* Returns the factor by which one example's gradient for a block or table differs from that in the checkpoint's run. */
struct hot_factor hot_gradients_factor(const struct hot_gradients *g, const struct hot_gradient_of *part);
/* Returns the name of a task that trains this block or table and has other labels than in the checkpoint, or NULL. */
const char *hot_gradients_relabelled(const struct hot_gradients *g, const char *part);
/* Returns the factor by which one row of the log counts more or less in a batch's mean gradient than in the
 * checkpoint's run, as after a change of the batch size. */
struct hot_factor hot_gradients_share(const struct hot_gradients *g);

#endif
