/* Chooses the smaller batch that `train.batch_size: auto` gives a small log, so that an epoch has enough steps.
 *
 * That size also becomes the run's base batch (shape.h). Otherwise the optimisers would scale each update down with
 * the batch, and the extra steps would gain nothing. The choice never depends on when the run pauses, logs,
 * evaluates or saves. */
#ifndef MTPS_CONFIG_SMALL_BATCH_H
#define MTPS_CONFIG_SMALL_BATCH_H

#include "common/config/shape.h"

struct small_batch {
    struct run_shape shape;
    /* `obstacle` names the setting that prevents a smaller batch, as a clause, or is NULL. `wanted` is the batch
     * size that would be chosen without it. */
    const char *obstacle;
    size_t wanted;
};

/* Chooses a smaller batch for a log of only `rows` rows, so that an epoch has enough steps. `shape` has the batch
 * settings that the run would otherwise get (shape_for()). The batch is never lowered below `least` rows. */
struct small_batch small_batch_choose(const struct settings *s, uint64_t rows, size_t least, size_t workers,
                                      struct run_shape shape);

/* Whether the configuration leaves both the batch and the base batch to mtps. */
bool small_batch_is_allowed(const struct settings *s);

/* Returns the factor on the network's learning rate after the first epoch. It is 1, unless a resume adds epochs to a
 * run that got a small batch because it had only one. The rate is then lowered in proportion to the batch.
 * Otherwise, in the many steps of later epochs, the network would overfit by relying on the labels that the
 * embeddings have memorised. `then` is the checkpoint's configuration. */
double small_batch_later_rate(const struct settings *s, const struct settings *then);

#endif
