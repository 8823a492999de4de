/* Keeps incremental checkpoints from building on a damaged chain. A function that finds damage warns and zeroes
 * *base, so that the next checkpoint is a full one. `dir` is the run's folder of checkpoints. */
#ifndef MTPS_WORKER_CKPT_BASE_CHECK_H
#define MTPS_WORKER_CKPT_BASE_CHECK_H

#include <stdatomic.h>

#include "worker/ckpt/saver.h"

/* Whether an incremental checkpoint may build on `base`. Training waits for this, so embedding rows are read only if
 * a file of the chain has changed. */
bool base_check_before_save(const char *dir, struct saver_base *base);
/* Rereads and verifies the chain of checkpoints that the next incremental one will build on, if its periodic check
 * is due (common/base/os/recheck.h). Setting *stop abandons the check, unless the chain is small. */
void base_check_after_save(const char *dir, struct saver_base *base, const atomic_bool *stop);

#endif
