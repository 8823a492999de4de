/* The binary cross entropy, softplus(z) - y z, from the logit and without clipping. */
#ifndef MTPS_KINDS_LOSSES_BCE_H
#define MTPS_KINDS_LOSSES_BCE_H

#include "common/base/compiler.h"
#include "common/math/fmath_scalar.h"

/* Returns the cross entropy and its derivative, given e = exp(-|z|) and log1p(e): softplus(z) = max(z, 0) +
 * log1p(e), sigmoid(z) = 1/(1+e) or e/(1+e). */
static inline double loss_cross_entropy_of_terms(double z, double y, double e, double log1p_e, double *dz)
{
    *dz = (z < 0 ? e : 1) / (1 + e) - y;
    return (z > 0 ? z : 0) + log1p_e - y * z;
}

static inline double loss_bce(UNUSED double parameter, double z, double y, double *dz)
{
    double e = scalar_exp(z < 0 ? z : -z);
    return loss_cross_entropy_of_terms(z, y, e, scalar_log1p(e), dz);
}

#endif
