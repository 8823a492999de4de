/* The lanes of one worker: which distinct keys they want together, and the sum
 * of their gradients up the lane tree (docs/internals/reasons.md).
 *
 *        node (level 2, index 0)            a worker owns lanes [first, end) and
 *          /               \                sends one part per maximal aligned
 *      (1,0)              (1,1)             subtree of them; servers join parts
 *      /    \             /   \             further up. A lane without rows is
 *   lane 0  lane 1    lane 2  lane 3        absent: its sibling passes through.
 *
 * Per table and slot (steps in flight): the union of the lanes' keys (what is
 * pulled), and each lane's place in it. dense_sums.h adds the dense gradients.
 * A single lane needs neither unions nor sums. Nothing is allocated after lanes_create(). */
#ifndef MTPS_WORKER_STEP_LANES_H
#define MTPS_WORKER_STEP_LANES_H

#include "common/base/partition.h"
#include "common/base/threads.h"
#include "common/net/wire.h"
#include "data/feature/batch.h"

struct lanes_spec {
    size_t n_lanes, first, end; /* this worker's lanes of all */
    size_t n_tables;
    const size_t *dim;      /* [n_tables] */
    const size_t *max_keys; /* [n_tables] distinct keys of one lane at most */
    const bool *is_given;   /* [n_tables] such a table is never pushed; borrowed, or NULL */
    size_t n_params;
    size_t n_slots; /* steps in flight */
    bool bf16; /* sums and their terms are rounded (common/base/bfloat16.h) */
    struct threads *threads; /* borrowed */
    /* [n_tables] or NULL. Tables with the same number have the same keys and counts in every batch. */
    const size_t *source;
};

struct lanes;
enum status lanes_create(const struct lanes_spec *spec, struct lanes **out, struct error *err) MUST_USE;
void lanes_destroy(struct lanes *l);

/* The largest step message of this worker, without its head: parts with full runs, and
 * keys to pull. */
uint64_t lanes_message_bytes(const struct lanes *l);

/* Takes the batches[end - first] of one step for this slot, and unites their keys. With several
 * lanes it runs the threads, so call it between their runs. */
void lanes_set(struct lanes *l, size_t slot, const struct batch *const *batches);

/* Keys to pull: [n_tables]. Valid until the slot is set again. */
const struct wire_keys *lanes_pull(const struct lanes *l, size_t slot);
/* Place of lane i's keys in the pulled rows, per table (NULL: the same place). */
const uint32_t *const *lanes_place(const struct lanes *l, size_t slot, size_t lane);

/* Sums the gradients row_grad[lane][table] of the step's embedding rows. It runs the threads. A
 * single lane's are only rounded, in place. */
void lanes_reduce(struct lanes *l, size_t slot, float *const *const *row_grad);
/* The parts to push, in tree order, valid until the next call. Their runs may be read after the step's
 * lanes_reduce(). dense: from dense_sums_of_parts(). */
const struct wire_part *lanes_parts(struct lanes *l, size_t slot, float *const *dense,
                                    float *const *const *row_grad, size_t *n_parts);

#endif
