/* The entry for the loss of retrieval. The real loss compares an item with its negatives
 * (model/retrieval/softmax.h), so a single example has none. The entry gives a squared error as a placeholder, for
 * code that sums a loss for every task. */
#include "common/kinds/loss.h"

const struct loss_entry loss_entry_softmax = {
    .help = "The loss of a task with `retrieve`, and its default.",
    .labels = LABELS_ITEMS,
    .link = LINK_IDENTITY,
    .value = loss_squared_error,
};
