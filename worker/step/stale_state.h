/* The part of a checkpoint that staleness adds (staleness.h). The first steps after a
 * checkpoint compute with parameters and embedding rows older than the servers' state.
 * Saving them makes a resumed run bit-identical to an uninterrupted one, on any cluster
 * layout.
 *
 * The arrays in train_state.h5:
 *   late_network f32[n, P]            the last n older versions of the dense
 *                                     parameters, oldest first
 *   late_counts u64[steps, tables]    the number of rows of each coming step
 *   late_keys u64[], late_rows f32[]  those rows, by step, table and (bucket, key) */
#ifndef MTPS_WORKER_STEP_STALE_STATE_H
#define MTPS_WORKER_STEP_STALE_STATE_H

#include "worker/client/client.h"
#include "worker/client/crew.h"

struct stale_rows {
    size_t n;
    const uint64_t *keys; /* [n] in (bucket, key) order */
    const float *rows;    /* [n, dim] */
};

struct stale_state {
    size_t n_params, n_tables;
    const size_t *dim; /* [n_tables], borrowed */
    size_t n_network, n_steps;
    float *network;          /* [n_network, n_params] */
    struct stale_rows *rows; /* [n_steps, n_tables] */
    /* The keys and embedding rows of all steps and tables end to end, as a checkpoint has them. Both are NULL while
     * `rows` only borrows its data. */
    uint64_t *all_keys;
    float *all_rows;
};
/* Creates a holder for the older parameters that staleness needs, with the sizes of `shape`. The caller sets `rows`,
 * and hands over a `network` for mem_free(). */
enum status stale_state_create(const struct stale_state *shape, struct stale_state **out, struct error *err) MUST_USE;
void stale_state_destroy(struct stale_state *state);
/* Free the stale rows, or the older dense parameters, once a resumed run has used them up. */
void stale_state_free_rows(struct stale_state *state);
void stale_state_free_network(struct stale_state *state);
/* Frees the older parameters that a checkpoint stores for staleness, if it will not be resumed. */
void stale_state_forget(struct ckpt *ckpt);

/* Merges the stale embedding rows of all workers into the leader's `state`, which then owns them. Collective. */
enum status stale_state_gather(struct stale_state *state, const struct crew *crew, struct error *err) MUST_USE;
/* Like stale_state_gather(), but every worker gets the merged embedding rows of all workers, and its `state` then
 * owns them. Collective. */
enum status stale_state_share(struct stale_state *state, const struct crew *crew, struct error *err) MUST_USE;

/* Copies the saved older embedding rows of these keys into out[n, dim], for a step just after a resume. `step` is
 * counted from the checkpoint's step. ST_MISMATCH if no row was saved for some key. */
enum status stale_state_find_rows(const struct stale_state *state, size_t step, size_t table,
                                  const struct wire_keys *keys, float *out, struct error *err) MUST_USE;

#endif
