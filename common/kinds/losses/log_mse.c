/* The squared error of the label's logarithm: (z - log(1 + label))^2 */
#include "common/kinds/loss.h"

const struct loss_entry loss_entry_log_mse = {
    .help = "The squared error of log(1 + label). It ranks well, and a stored factor "
            "makes its predictions add up to the labels.",
    .labels = LABELS_AMOUNTS,
    .link = LINK_EXPM1,
    .value = loss_squared_error,
    .is_squared = true,
};
