/* The log loss. It is computed from the logits, so it needs no clipping. */
#include "common/kinds/metric.h"
#include "common/math/fmath.h"

static double of_example(UNUSED double prediction, double logit, double label)
{
    return fmath_softplus(logit) - label * logit;
}

const struct metric_entry metric_entry_logloss = {
    .help = "The mean cross entropy of the predicted probabilities. Lower is better.",
    .labels = LABELS_BINARY,
    .better = BETTER_LOWER,
    .of_example = of_example,
};
