/* The sizes of a launch, which kernels and the host share. */
#ifndef MTPS_CUDA_LAUNCH_H
#define MTPS_CUDA_LAUNCH_H

#include "common/base/compiler.h"

enum { CARD_WARP = 32, CARD_BLOCK = 256 }; /* threads */

#endif
