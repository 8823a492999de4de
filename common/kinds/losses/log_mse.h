/* The squared error of the label's logarithm: (z - log(1 + label))^2 */
#ifndef MTPS_KINDS_LOSSES_LOG_MSE_H
#define MTPS_KINDS_LOSSES_LOG_MSE_H

#include "common/kinds/losses/mse.h"

static inline double loss_log_mse(double parameter, double z, double y, double *dz)
{
    return loss_mse(parameter, z, y, dz);
}

#endif
