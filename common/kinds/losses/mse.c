#include "common/kinds/losses/mse.h"

#include "common/kinds/loss.h"

const struct loss_entry loss_entry_mse = {
    .help = "The squared error. It predicts the mean label.",
    .labels = LABELS_NUMBERS,
    .link = LINK_IDENTITY,
    .value = loss_mse,
    .is_squared = true,
};
