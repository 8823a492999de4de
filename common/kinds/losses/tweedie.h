/* Half the Tweedie deviance of the prediction m = e^z, with a power p in [1, 2):
 *
 *   y (y^(1-p) - m^(1-p)) / (1 - p) - (y^(2-p) - m^(2-p)) / (2 - p)
 *
 * The terms without m have no gradient. They make the least value 0, which the balancing of tasks
 * and the guard need, because they compare losses by their ratios. */
#ifndef MTPS_KINDS_LOSSES_TWEEDIE_H
#define MTPS_KINDS_LOSSES_TWEEDIE_H

#include "common/math/fmath_scalar.h"

/* If the power p is this close to 1, the term (y^(1-p) - m^(1-p)) / (1 - p) of the loss is inexact. It is then
 * replaced by its limit log y - z, where y is the label, z the logit and m = e^z. */
#define TWEEDIE_NEAR_POISSON 1e-8

static inline double loss_tweedie(double power, double z, double y, double *dz)
{
    const double a = 1 - power, b = 2 - power;
    const double m_b = scalar_exp(b * z);
    *dz = m_b;
    if (y == 0) return m_b / b;
    const double m_a = scalar_exp(a * z);
    const double log_y = scalar_log(y), y_a = scalar_exp(a * log_y);
    *dz -= y * m_a;
    const double first = a > -TWEEDIE_NEAR_POISSON ? log_y - z : (y_a - m_a) / a;
    const double loss = y * first - (y * y_a - m_b) / b;
    return loss < 0 ? 0 : loss; /* only rounding makes it negative; NaN stays */
}

#endif
