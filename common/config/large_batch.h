/* `train.batch_size: auto` gives a long run a large batch (shape.h), unless other settings prevent that. This module
 * finds those settings, and suggests values for them that allow the large batch. */
#ifndef MTPS_CONFIG_LARGE_BATCH_H
#define MTPS_CONFIG_LARGE_BATCH_H

#include "common/base/containers/buffer.h"
#include "common/config/shape.h"

struct large_batch {
    size_t batch;          /* the batch size that `auto` would give if no setting prevented it; 0 if none does */
    struct buffer causes;  /* clauses that name the settings */
    struct buffer options; /* " --set KEY=VALUE" for each such setting; together they allow the size `batch` */
};

/* Finds the settings that prevent a large batch. The settings must have their shape (shape.h) already. */
struct large_batch large_batch_missed(const struct settings *s, struct shape_facts facts);
void large_batch_close(struct large_batch *b);

#endif
