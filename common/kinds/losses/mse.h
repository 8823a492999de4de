/* The squared error: (z - y)^2 */
#ifndef MTPS_KINDS_LOSSES_MSE_H
#define MTPS_KINDS_LOSSES_MSE_H

#include "common/base/compiler.h"

static inline double loss_mse(UNUSED double parameter, double z, double y, double *dz)
{
    *dz = 2 * (z - y);
    return (z - y) * (z - y);
}

#endif
