#include "common/kinds/losses/completion.h"

#include "common/kinds/loss.h"

const struct loss_entry loss_entry_completion = {
    .help = "Binary cross-entropy on the watched fraction of `duration`, capped at 1.",
    .labels = LABELS_AMOUNTS,
    .link = LINK_SIGMOID,
    .value = loss_completion,
    .is_entropy = true,
    .has_duration = true,
};
