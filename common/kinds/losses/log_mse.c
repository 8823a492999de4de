#include "common/kinds/losses/log_mse.h"

#include "common/kinds/loss.h"

const struct loss_entry loss_entry_log_mse = {
    .help = "The squared error of log(1 + label). It ranks well, and a stored factor "
            "makes its predictions add up to the labels.",
    .labels = LABELS_AMOUNTS,
    .link = LINK_EXPM1,
    .value = loss_log_mse,
    .is_squared = true,
};
