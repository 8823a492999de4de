/* The loss of retrieval. Training compares an item with its negatives (model/retrieval/softmax.h), so one example
 * has no loss of its own. Code that sums a value for every task gets a squared error. */
#include "common/kinds/loss.h"

const struct loss_entry loss_entry_softmax = {
    .help = "The loss of a task with `retrieve`, and its default.",
    .labels = LABELS_ITEMS,
    .link = LINK_IDENTITY,
    .value = loss_squared_error,
};
