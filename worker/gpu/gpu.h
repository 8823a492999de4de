/* Training on an NVIDIA card (docs/internals/gpu.md). This is the part that needs no model. */
#ifndef MTPS_WORKER_GPU_GPU_H
#define MTPS_WORKER_GPU_GPU_H

#include "common/config/settings.h"

/* Opens the process's card (common/cuda/card.h), and begins to compile the kernels in the background. Further calls
 * change nothing. */
enum status gpu_open(const struct train_cfg *train, struct error *err) MUST_USE;

#endif
