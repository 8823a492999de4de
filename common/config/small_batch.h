/* The batch that train.batch_size: auto gives a small log, so that its epoch has enough steps.
 *
 * It is also the run's base batch (shape.h), because rescaled optimisers would learn no more than
 * before. It never depends on when the run pauses, logs, evaluates or saves. */
#ifndef MTPS_CONFIG_SMALL_BATCH_H
#define MTPS_CONFIG_SMALL_BATCH_H

#include "common/config/shape.h"

struct small_batch {
    struct run_shape shape;
    /* The setting that prevents a smaller batch, as a clause; or NULL. `wanted` is the batch without it. */
    const char *obstacle;
    size_t wanted;
};

/* Lowers the batch of `shape`, which shape_for() has given a new run on so many rows. The result has at
 * least `least` rows, unless `shape` has fewer. */
struct small_batch small_batch_choose(const struct settings *s, uint64_t rows, size_t least, size_t workers,
                                      struct run_shape shape);

/* Whether the configuration leaves both the batch and the base batch to mtps. */
bool small_batch_is_allowed(const struct settings *s);

/* Returns the factor on the network's learning rate after the first epoch, if a resume adds epochs to a run whose
 * batch was lowered for one; otherwise 1. In so many steps, the network would learn to trust what the embeddings
 * have memorised. `then` is the checkpoint's configuration. */
double small_batch_later_rate(const struct settings *s, const struct settings *then);

#endif
