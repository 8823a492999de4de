/* The listwise softmax loss (tasks.TASK.list_weight). A list is a run of neighbouring rows of a
 * lane that have the same data.group. With logits z, targets y >= 0 and row weights w, it costs
 *
 *   -sum_i w_i y_i log p_i,   where p_i = u_i exp(z_i) / sum_j u_j exp(z_j).
 *
 * Normally u_i = w_i, so a row of weight 2 counts as two rows. If negatives are sampled, w includes a factor that
 * makes up for the dropped ones. Inside the softmax, that factor would act as a margin and stretch the logits. It is
 * not needed there, since dropping negatives does not change which of the remaining rows is likely to be the
 * positive one. So u multiplies the positive rows by the same factor, which cancels it.
 *
 * Rows without a label or with the weight 0 are left out, and do not end their list. A list whose
 * targets are all equal adds nothing. Only the gradient is computed, because reports show only the
 * task's ordinary loss. */
#ifndef MTPS_MODEL_TRAIN_LIST_LOSS_H
#define MTPS_MODEL_TRAIN_LIST_LOSS_H

#include "common/base/partition.h"
#include "model/level.h"

bool list_loss_is_used(const struct model *m);

/* The inputs of the listwise loss: one lane's state after its forward pass and before its backward pass. */
struct list_loss_lane {
    const struct model *m;
    const struct batch *b;
    /* The activations of all rows of the lane. They hold the logits, with the bias tower's output added, and the
     * logits' gradients from the tasks' own losses. */
    const struct level_chunk *rows;
    const double *scale, *factor; /* [n_tasks] the gradients of task k are multiplied by scale[k] * factor[k] */
    float *scratch;               /* [LIST_LOSS_SCRATCH * B], which all threads share */
};
enum { LIST_LOSS_SCRATCH = 3 };

/* Adds the listwise loss's gradients for the lists (runs of rows with one group) whose first row is in `starts`,
 * wherever they end. Threads may call it at the same time for ranges that do not overlap. */
void list_loss_add_gradients(const struct list_loss_lane *lane, struct range starts);

#endif
