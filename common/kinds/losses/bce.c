#include "common/kinds/losses/bce.h"

#include "common/kinds/loss.h"

const struct loss_entry loss_entry_bce = {
    .help = "Binary cross-entropy. It predicts a probability.",
    .labels = LABELS_BINARY,
    .link = LINK_SIGMOID,
    .value = loss_bce,
    .is_entropy = true,
};
