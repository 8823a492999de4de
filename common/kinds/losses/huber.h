/* The Huber loss of the error e: e^2 / 2 where |e| <= delta, and delta (|e| - delta / 2) beyond. */
#ifndef MTPS_KINDS_LOSSES_HUBER_H
#define MTPS_KINDS_LOSSES_HUBER_H

static inline double loss_huber(double delta, double z, double y, double *dz)
{
    double e = z - y, size = e < 0 ? -e : e;
    if (size <= delta) {
        *dz = e;
        return 0.5 * e * e;
    }
    *dz = e < 0 ? -delta : delta;
    return delta * (size - 0.5 * delta);
}

#endif
