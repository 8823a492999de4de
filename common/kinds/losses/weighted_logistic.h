/* The weighted logistic loss y softplus(-z) + softplus(z), which is least where e^z is the mean of y. */
#ifndef MTPS_KINDS_LOSSES_WEIGHTED_LOGISTIC_H
#define MTPS_KINDS_LOSSES_WEIGHTED_LOGISTIC_H

#include "common/base/compiler.h"
#include "common/math/fmath_scalar.h"

/* Returns the loss for the logit z and the label y, and sets *dz to its derivative. The loss y softplus(-z) +
 * softplus(z) equals (1 + y) softplus(z) - y z, since softplus(-z) = softplus(z) - z. */
static inline double loss_weighted_logistic(UNUSED double parameter, double z, double y, double *dz)
{
    double e = scalar_exp(z < 0 ? z : -z);
    double p = (z < 0 ? e : 1) / (1 + e), q = (z < 0 ? 1 : e) / (1 + e);
    *dz = p - y * q;
    double log1p_e = scalar_log1p(e);
    return z < 0 ? log1p_e + y * (log1p_e - z) : log1p_e + z + y * log1p_e;
}

#endif
