/* The kernels on which the bits of a training depend. Products in f32 give the same bits
 * on every processor. With bf16, BLAS or a card they do not, so the workers of a job compare their
 * kernels, and a checkpoint records those of the leader. */
#ifndef MTPS_WORKER_SESSION_KERNELS_H
#define MTPS_WORKER_SESSION_KERNELS_H

#include "common/config/settings.h"

struct kernels {
    char text[160]; /* such as "bf16 by amx"; empty if the processor does not matter, or if no card is open */
};

/* Describes the kernels that this process trains with. */
struct kernels kernels_here(const struct train_cfg *train);

/* Logs a warning if this process's kernels differ from those that a checkpoint has recorded, which may be NULL. */
void kernels_compare_resumed(const struct train_cfg *train, const char *recorded);

#endif
