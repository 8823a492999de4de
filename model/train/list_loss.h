/* The loss within a list (tasks.TASK.list_weight). A list is a run of neighbouring rows of a
 * lane that have one group. With logits z, targets y >= 0 and row weights w, it costs
 *
 *   -sum_i w_i y_i log p_i,   where p_i = u_i exp(z_i) / sum_j u_j exp(z_j).
 *
 * u is w, so a row of weight 2 counts as two rows. Sampled negatives are the exception.
 * Sampling only shortens a list, and does not change which of the remaining rows is likely to be
 * the positive one. Their larger weights would act as a margin and stretch the logits, so u gives
 * the positive rows the same factor.
 *
 * Rows without a label or with the weight 0 are left out, and do not end their list. A list whose
 * targets are all equal adds nothing. Only the gradient is computed, because every reported loss
 * is the task's own. */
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
    const double *scale, *factor; /* [K] both multiply each task's gradients, as in chunk_losses() */
    float *scratch;               /* [LIST_LOSS_SCRATCH * B], which all threads share */
};
enum { LIST_LOSS_SCRATCH = 3 };

/* Adds the listwise loss's gradients for the lists (runs of rows with one group) whose first row is in `starts`,
 * wherever they end. Threads may call it at the same time for ranges that do not overlap. */
void list_loss_add_gradients(const struct list_loss_lane *lane, struct range starts);

#endif
