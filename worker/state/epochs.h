/* Parts of an epoch as steps. 0.2 and 0.28 are no binary fractions: a product that is a
 * whole number but for their rounding counts as that number. */
#ifndef MTPS_WORKER_STATE_EPOCHS_H
#define MTPS_WORKER_STATE_EPOCHS_H

#include <math.h>
#include <stdint.h>

#define EPOCHS_ROUNDING 1e-15 /* a few roundings of 2^-53 */

/* Steps that cover so many epochs. */
static inline uint64_t epochs_steps(double epochs, uint64_t steps_per_epoch)
{
    return (uint64_t)ceil(epochs * (double)steps_per_epoch * (1 - EPOCHS_ROUNDING));
}

/* How often so many epochs, more than 0, have passed after `steps`. */
static inline uint64_t epochs_passed(double epochs, uint64_t steps_per_epoch,
                                     uint64_t steps)
{
    return (uint64_t)((double)steps / (epochs * (double)steps_per_epoch) *
                      (1 + EPOCHS_ROUNDING));
}

#endif
