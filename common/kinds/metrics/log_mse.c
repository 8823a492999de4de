/* The loss log_mse as a metric. It is computed from the logits, so a factor on the task's predictions does not
 * change it. */
#include "common/kinds/metric.h"
#include "common/math/fmath.h"

static double of_example(UNUSED double prediction, double logit, double label)
{
    const double error = logit - fmath_log1p(label);
    return error * error;
}

const struct metric_entry metric_entry_log_mse = {
    .help = "The mean squared error of log(1 + label), before the task's factor. Lower is better.",
    .labels = LABELS_AMOUNTS,
    .needs_log_target = true,
    .better = BETTER_LOWER,
    .of_example = of_example,
};
