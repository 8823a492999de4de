/* The weighted logistic loss y softplus(-z) + softplus(z), which is least where e^z is the mean of y. */
#include "common/kinds/loss.h"
#include "common/math/fmath.h"

/* Returns the loss for the logit z and the label y, and sets *dz to its derivative. The loss y softplus(-z) +
 * softplus(z) equals (1 + y) softplus(z) - y z, since softplus(-z) = softplus(z) - z. */
static double value(UNUSED double parameter, double z, double y, double *dz)
{
    double e = fmath_exp(z < 0 ? z : -z);
    double p = (z < 0 ? e : 1) / (1 + e), q = (z < 0 ? 1 : e) / (1 + e);
    *dz = p - y * q;
    double log1p = fmath_log1p(e);
    return z < 0 ? log1p + y * (log1p - z) : log1p + z + y * log1p;
}

const struct loss_entry loss_entry_weighted_logistic = {
    .help = "Each example is a positive with the weight `label` and a negative with "
            "the weight 1, so the odds predict the mean watch time.",
    .labels = LABELS_AMOUNTS,
    .link = LINK_EXP,
    .value = value,
};
