/* Half the Tweedie deviance of the prediction m = e^z, with a power p in [1, 2):
 *
 *   y (y^(1-p) - m^(1-p)) / (1 - p) - (y^(2-p) - m^(2-p)) / (2 - p)
 *
 * The terms without m have no gradient. They make the least value 0, which the balancing of tasks
 * and the guard need, because they compare losses by their ratios. */
#include "common/kinds/loss.h"
#include "common/math/fmath.h"

/* If the power p is this close to 1, the term (y^(1-p) - m^(1-p)) / (1 - p) of the loss is inexact. It is then
 * replaced by its limit log y - z, where y is the label, z the logit and m = e^z. */
static const double NEAR_POISSON = 1e-8;

static double value(double power, double z, double y, double *dz)
{
    const double a = 1 - power, b = 2 - power;
    const double m_b = fmath_exp(b * z);
    *dz = m_b;
    if (y == 0) return m_b / b;
    const double m_a = fmath_exp(a * z);
    const double log_y = fmath_log(y), y_a = fmath_exp(a * log_y);
    *dz -= y * m_a;
    const double first = a > -NEAR_POISSON ? log_y - z : (y_a - m_a) / a;
    const double loss = y * first - (y * y_a - m_b) / b;
    return loss < 0 ? 0 : loss; /* only rounding makes it negative; NaN stays */
}

static double unit(double power, double mean)
{
    return fmath_pow(mean, 2 - power);
}

const struct loss_entry loss_entry_tweedie = {
    .help = "Half the Tweedie deviance with `tweedie_power`. It predicts the mean of "
            "labels with many zeros and a long tail, such as watch time or revenue.",
    .labels = LABELS_AMOUNTS,
    .link = LINK_EXP,
    .value = value,
    LOSS_KEY(tweedie_power),
    .unit = unit,
};
