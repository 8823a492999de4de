/* The cross entropy of min(label / duration, 1). */
#ifndef MTPS_KINDS_LOSSES_COMPLETION_H
#define MTPS_KINDS_LOSSES_COMPLETION_H

#include "common/kinds/losses/bce.h"

static inline double loss_completion(double parameter, double z, double y, double *dz)
{
    return loss_bce(parameter, z, y, dz);
}

#endif
