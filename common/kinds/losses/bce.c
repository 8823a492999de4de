/* The binary cross entropy, softplus(z) - y z, from the logit and without clipping. */
#include "common/kinds/loss.h"
#include "common/math/fmath.h"

double loss_cross_entropy(UNUSED double parameter, double z, double y, double *dz)
{
    double e = fmath_exp(z < 0 ? z : -z);
    return loss_cross_entropy_of_terms(z, y, e, fmath_log1p(e), dz);
}

const struct loss_entry loss_entry_bce = {
    .help = "Binary cross-entropy. It predicts a probability.",
    .labels = LABELS_BINARY,
    .link = LINK_SIGMOID,
    .value = loss_cross_entropy,
};
