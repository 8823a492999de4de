/* A placeholder for the loss of retrieval. The real loss compares an item with its negatives
 * (model/retrieval/softmax.h), so a single example has none. This squared error serves code that sums a loss for
 * every task. */
#ifndef MTPS_KINDS_LOSSES_SOFTMAX_H
#define MTPS_KINDS_LOSSES_SOFTMAX_H

#include "common/kinds/losses/mse.h"

static inline double loss_softmax(double parameter, double z, double y, double *dz)
{
    return loss_mse(parameter, z, y, dz);
}

#endif
