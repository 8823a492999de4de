#include "common/math/target.h"

#include "common/kinds/loss.h"
#include "common/math/fmath.h"
#include "common/math/target_scalar.h"

double target_of_label(enum loss_kind kind, double y, double d)
{
    return target_of(loss_entries[kind]->link == LINK_EXPM1, loss_has_duration(kind), y, d);
}

double target_logit(enum loss_kind kind, double mean)
{
    if (target_is_share(kind)) return fmath_log(mean) - fmath_log(1 - mean);
    return loss_entries[kind]->link == LINK_EXP ? fmath_log(mean) : mean;
}

double target_value(enum loss_kind kind, double z, double d)
{
    switch (loss_entries[kind]->link) {
    case LINK_SIGMOID:
        return loss_has_duration(kind) ? fmath_sigmoid(z) * d : fmath_sigmoid(z);
    case LINK_EXP:
        return fmath_exp(z);
    case LINK_EXPM1:
        return z > 0 ? fmath_exp(z) - 1 : 0;
    case LINK_IDENTITY:
        break;
    }
    return z;
}

/* Shares near 1 keep their digits: what is left of them is added up, too. */
static double mean_share(const float *z, size_t n)
{
    double yes = 0, no = 0;
    for (size_t i = 0; i < n; i++) {
        double x = (double)z[i];
        x = x > 700 ? 700 : x < -700 ? -700 : x; /* no share is 0 */
        yes += fmath_sigmoid(x);
        no += fmath_sigmoid(-x);
    }
    return fmath_log(yes) - fmath_log(no);
}

double target_mean(enum loss_kind kind, const float *z, size_t n)
{
    double sum = 0;
    if (target_is_share(kind)) return mean_share(z, n);
    for (size_t i = 0; i < n; i++) sum += target_value(kind, (double)z[i], 1);
    if (loss_entries[kind]->link == LINK_EXP) return fmath_log(sum / (double)n);
    return loss_entries[kind]->link == LINK_EXPM1 ? fmath_log1p(sum / (double)n)
                                                  : sum / (double)n;
}
