/* The Huber loss of the error e: e^2 / 2 where |e| <= delta, and delta (|e| - delta / 2) beyond. */
#include <math.h>

#include "common/kinds/loss.h"

static double value(double delta, double z, double y, double *dz)
{
    double e = z - y, size = e < 0 ? -e : e;
    if (size <= delta) {
        *dz = e;
        return 0.5 * e * e;
    }
    *dz = e < 0 ? -delta : delta;
    return delta * (size - 0.5 * delta);
}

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
    .value = value,
    LOSS_KEY(huber_delta),
    .of_error = of_error,
    .largest_slope = largest_slope,
};
