/* The dense part of a model in one piece, on its way between checkpoints and servers. */
#ifndef MTPS_WORKER_CKPT_DENSE_H
#define MTPS_WORKER_CKPT_DENSE_H

#include "common/math/optim.h"
#include "worker/client/client.h"
#include "worker/session/session.h"
#include "worker/state/train_state.h"

/* Whole vectors, zeroed. The weights of a wide part have an optimiser of their own; slots
 * are as many as the one with more of them has. */
struct dense {
    size_t n, n_slots;
    float *params;
    float *mean, *mean_counts; /* with train.average_weights (common/math/running_mean.h), else NULL */
    float *slots[OPTIM_MAX_SLOTS];
    struct optim_layout layout, wide_layout;
    struct model_direct wide; /* floats of the wide part */
};
enum status dense_make(const struct session *s, struct dense *d, struct error *err) MUST_USE;
/* The same with `params` alone. That is enough to score, or to start with fresh optimiser state. */
enum status dense_make_weights(const struct session *s, struct dense *d, struct error *err) MUST_USE;
/* May be called twice. */
void dense_close(struct dense *d);
/* The bytes that dense_make() allocates. */
uint64_t dense_bytes(const struct session *s);

/* The parameters of a fresh model. An input that is 0 in every training row gets weights of 0:
 * training cannot change them, and random ones would spoil the scores of any other value. */
void dense_init(const struct session *s, struct dense *d);

/* What the optimiser of a tensor keeps. */
const struct optim_layout *dense_layout(const struct dense *d, const struct model_tensor *t);
/* Slots as they are before the first update. */
void dense_fresh(const struct settings *s, struct dense *d);

/* The model's tensors as views into a flat vector, in order. */
void dense_views(const struct model *m, float *flat, struct named_array *out);
/* Slots with views of their tensors: out[DENSE_MAX_SLOTS] at most, views[DENSE_MAX_SLOTS
 * times the model's tensors]. Gives the number of slots. */
enum { DENSE_MAX_SLOTS = 2 * OPTIM_MAX_SLOTS + 2 };
size_t dense_slots(const struct model *m, const struct dense *d, struct named_array *views,
                   struct ckpt_slot *out);

/* The tensors of a checkpoint are the weights that score. If those are a mean, two more slots hold the
 * raw weights and each tensor's count of updates. These functions need ckpt_read_dense(). */
#define DENSE_RAW_SLOT "raw"
#define DENSE_COUNT_SLOT "mean_updates"
const struct named_array *dense_stored_raw(struct ckpt *c, const char *tensor);
uint64_t dense_stored_count(struct ckpt *c, const char *tensor, uint64_t otherwise);
/* The count in an array of that slot, which may be NULL. */
uint64_t dense_count_in(const struct named_array *a, uint64_t otherwise);
void dense_set_count(struct dense *d, const struct model_tensor *t, uint64_t count);

/* Fills the vectors that d has from a checkpoint of the same model, one tensor at a time. */
enum status dense_load(const struct model *m, struct ckpt *ckpt, struct dense *d, struct error *err) MUST_USE;
/* Makes d, with the servers' values. Close it after a failure too. */
enum status dense_get(const struct session *s, struct client *client, struct dense *d,
                      struct error *err) MUST_USE;
/* To the servers, with counters. What d lacks starts fresh there. */
enum status dense_put(const struct session *s, struct client *client, const struct dense *d,
                      const struct train_state *at, struct error *err) MUST_USE;

#endif
