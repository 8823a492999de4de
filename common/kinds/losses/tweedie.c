#include "common/kinds/losses/tweedie.h"

#include "common/kinds/loss.h"
#include "common/math/fmath.h"

static double unit(double power, double mean)
{
    return fmath_pow(mean, 2 - power);
}

const struct loss_entry loss_entry_tweedie = {
    .help = "Half the Tweedie deviance with `tweedie_power`. It predicts the mean of "
            "labels with many zeros and a long tail, such as watch time or revenue.",
    .labels = LABELS_AMOUNTS,
    .link = LINK_EXP,
    .value = loss_tweedie,
    LOSS_KEY(tweedie_power),
    .unit = unit,
};
