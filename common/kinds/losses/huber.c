#include "common/kinds/losses/huber.h"

#include <math.h>

#include "common/kinds/loss.h"

static double of_error(double delta, double error)
{
    return error * (fmin(error, delta) / 2);
}

static double largest_slope(double delta)
{
    return delta;
}

const struct loss_entry loss_entry_huber = {
    .help = "Half the squared error up to `huber_delta`, and linear above it, so "
            "outliers count less.",
    .labels = LABELS_NUMBERS,
    .link = LINK_IDENTITY,
    .value = loss_huber,
    LOSS_KEY(huber_delta),
    .of_error = of_error,
    .largest_slope = largest_slope,
};
