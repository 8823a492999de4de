/* What a checkpoint has beside the servers' state when updates come late (staleness.h): the first steps
 * after it compute with older parameters and rows. With them a run that goes on has the bits of one
 * that was not interrupted, on any layout.
 *
 * In train_state.h5:
 *   late_network f32[n, P]              the dense part before the last n updates, before the last
 *                                       n - 1, ...
 *   late_counts u64[steps, tables]      rows of the steps from the checkpoint's on
 *   late_keys u64[], late_rows f32[]    these rows one after another: by step, table and (bucket,
 *                                       key) order */
#ifndef MTPS_WORKER_STEP_STALE_STATE_H
#define MTPS_WORKER_STEP_STALE_STATE_H

#include "worker/client/client.h"
#include "worker/client/crew.h"

struct late_rows {
    size_t n;
    uint64_t *keys; /* [n] in (bucket, key) order */
    float *rows;    /* [n, dim] */
};

struct late {
    size_t n_params, n_tables;
    const size_t *dim; /* [n_tables], borrowed */
    size_t n_network, n_steps;
    float *network;         /* [n_network, n_params] */
    struct late_rows *rows; /* [n_steps, n_tables] */
    struct arena *arena;    /* owns all of it */
};
/* Zeroed, with room for the network; rows are to be set. */
enum status late_create(const struct late *shape, struct late **out,
                        struct error *err) MUST_USE;
void late_destroy(struct late *l);

/* Collective: the rows of all workers come to the leader's. */
enum status late_gather(struct late *l, const struct crew *crew,
                        struct error *err) MUST_USE;

enum { LATE_ARRAYS = 4 };
/* As a checkpoint holds it. */
enum status late_list(struct late *l, struct named_array out[LATE_ARRAYS],
                      struct error *err) MUST_USE;
/* From a checkpoint whose state is read; *out NULL when it has none. */
enum status late_read(struct ckpt *ckpt, const struct late *shape, struct late **out,
                      struct error *err) MUST_USE;

/* Rows of these keys, all of which are there: out[n, dim]. */
enum status late_find(const struct late *l, size_t step, size_t table,
                      const struct wire_keys *keys, float *out,
                      struct error *err) MUST_USE;

#endif
