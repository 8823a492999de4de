/* Converts between fractions of an epoch and steps. Values such as 0.2 are not exact in
 * binary, so a product that misses a whole number only by rounding counts as that
 * number. */
#ifndef MTPS_WORKER_STATE_EPOCHS_H
#define MTPS_WORKER_STATE_EPOCHS_H

#include <math.h>
#include <stdint.h>

#define EPOCHS_ROUNDING 1e-15 /* the tolerance for a few roundings of 2^-53 */

/* The number of steps that cover `epochs` epochs, rounded up. */
static inline uint64_t epochs_steps(double epochs, uint64_t steps_per_epoch)
{
    return (uint64_t)ceil(epochs * (double)steps_per_epoch * (1 - EPOCHS_ROUNDING));
}

/* The number of whole periods of `epochs` (above 0) that have passed after `steps`. */
static inline uint64_t epochs_passed(double epochs, uint64_t steps_per_epoch, uint64_t steps)
{
    return (uint64_t)((double)steps / (epochs * (double)steps_per_epoch) * (1 + EPOCHS_ROUNDING));
}

#endif
