#include "common/kinds/losses/softmax.h"

#include "common/kinds/loss.h"

const struct loss_entry loss_entry_softmax = {
    .help = "The loss of a task with `retrieve`, and its default.",
    .labels = LABELS_ITEMS,
    .link = LINK_IDENTITY,
    .value = loss_softmax,
};
