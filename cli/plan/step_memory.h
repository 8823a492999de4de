/* The memory that training steps take beside the model itself. Only the used pages of an array count. */
#ifndef MTPS_CLI_PLAN_STEP_MEMORY_H
#define MTPS_CLI_PLAN_STEP_MEMORY_H

#include "cli/plan/memory_layout.h"
#include "cli/plan/table_ids.h"

/* Bytes for one rank of the layout's host. */
struct step_memory {
    uint64_t trainer; /* a worker's rows, batches, activations and gradients; freed after the last step */
    uint64_t worker_messages, server_messages; /* bytes of message buffers, which stay until the job ends */
    uint64_t relay;                            /* bytes of the server that relays the gradients of several workers */
    uint64_t stale;   /* bytes of the older parameters that a checkpoint stores for staleness */
    uint64_t traffic; /* the most bytes that all ranks send in a step */
};

enum status step_memory(const struct session *s, const struct table_ids *ids, const struct memory_layout *layout,
                        struct step_memory *out, struct error *err) MUST_USE;

/* Returns the extra bytes that an allocation of this size from mem_hot() takes, because it is rounded to whole huge
 * pages. */
uint64_t step_memory_rounding(uint64_t bytes);

/* The bytes of an example in memory (data/prepared/read/store.h), and in a batch. */
struct example_bytes {
    uint64_t stored, batched;
};
enum status step_memory_example(const struct session *s, struct example_bytes *out, struct error *err) MUST_USE;
/* Returns the sizes in `example`, increased for `ids` more ids in the example's list features. */
struct example_bytes step_memory_longer(struct example_bytes example, uint64_t ids);

#endif
