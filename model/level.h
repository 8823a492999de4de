/* All levels of a model over one chunk of rows: everything between layer 1 and
 * the logits, forward and backward, once for every architecture. */
#ifndef MTPS_MODEL_LEVEL_H
#define MTPS_MODEL_LEVEL_H

#include "model/layers/layers.h"
#include "model/layers/mix.h"
#include "model/net.h"
#include "model/layers/bf16_weights.h"

/* A chunk of rows of every buffer, [n, buffer.width]. act of NET_Y points into
 * layer 1's output; grad is all NULL when there is no backward pass. */
struct level_chunk {
    struct arena arena;
    size_t n, max; /* rows now, and at most */
    float **act, **grad;   /* [n_buffers] */
    /* [n_buffers] in place of these, the columns of narrow layers (bf16_weights.h); NULL where there
     * is none. Those of NET_Y are the caller's: if set, they are what layer 1 writes and reads,
     * and act and grad of NET_Y are scratch for the other columns. */
    uint16_t **act16, **grad16;
    float **pre;           /* [n_buffers], NULL where not needed */
    const uint64_t *keys;  /* [n] the rows' keys of dropout; NULL: none, as in scoring */
    float **norm;          /* [n_norms] memory of norm.h; NULL without a backward pass */
    struct mix_rows *rows; /* scratch: [most experts of a mix] */
    struct mix_use *uses;  /* scratch: [most mixes of a level] */
    const struct bf16_weights *rounded; /* of the caller: the step's weights for products on bf16; NULL: f32 */
    float *const *packed; /* weights, of the caller: two for each block, then for each layer; or NULL */
    struct surgery *surgery; /* of the caller: what pcgrad and mgda do; NULL: nothing */
};

/* Pointers for every buffer but NET_Y, for `rows` rows at most, zeroed so that
 * padding stays 0. */
enum status level_chunk_create(const struct net *net, bool backward, size_t rows,
                               struct level_chunk **out, struct error *err) MUST_USE;
/* Products of this chunk are on bf16 from now on, unless rounded is NULL. Once a chunk. */
enum status level_chunk_round(struct level_chunk *c, const struct net *net,
                              const struct bf16_weights *rounded, struct error *err) MUST_USE;
void level_chunk_destroy(struct level_chunk *c);

/* act[NET_Y] holds layer 1 before activation; afterwards every act is filled and
 * the logits stand where net->heads says. */
void level_forward(const struct net *net, const struct net_level *level,
                   const float *params, enum product kind, struct level_chunk *c);

/* From the gradients of the level's outputs to those of its inputs; gradients of
 * parameters are added to grad. Levels go backwards; the block that reads x is
 * left at its output's gradient, for layer1_backward. */
void level_backward(const struct net *net, const struct net_level *level,
                    const float *params, struct level_chunk *c, float *grad);

#endif
