/* The squared error: (z - y)^2 */
#include "common/kinds/loss.h"

double loss_squared_error(UNUSED double parameter, double z, double y, double *dz)
{
    *dz = 2 * (z - y);
    return (z - y) * (z - y);
}

const struct loss_entry loss_entry_mse = {
    .help = "The squared error. It predicts the mean label.",
    .labels = LABELS_NUMBERS,
    .link = LINK_IDENTITY,
    .value = loss_squared_error,
    .is_squared = true,
};
