/* The activations of some rows and their gradients, for every buffer of a net. A chunk either
 * owns its memory or is a view of some rows of other chunks. */
#ifndef MTPS_MODEL_CHUNK_H
#define MTPS_MODEL_CHUNK_H

#include "model/layers/mix.h"
#include "model/layers/weights.h"

/* The gradients of the items that a list has in a whole lane. */
struct item_grads {
    float *v; /* [max_items, dim] */
    size_t max_items;
};

/* The buffers of up to `max` rows. Each buffer is [n, buffer.width]. Those of NET_Y are set by the caller; grad is
 * all NULL when there is no backward pass. */
struct level_chunk {
    struct arena arena;
    size_t n, max;       /* rows now, and at most */
    float **act, **grad; /* [n_buffers] */
    /* [n_buffers] the columns of narrow layers (weights.h) in bf16, in place of act and grad; NULL where there is
     * none. If those of NET_Y are set, they are what layer 1 writes and reads, and act and grad of NET_Y serve its
     * other columns. */
    uint16_t **act16, **grad16;
    float **pre;                /* [n_buffers] values before the activation; NULL where not needed */
    const uint64_t *keys;       /* [n] the rows' random keys for dropout; NULL: no dropout, as in scoring */
    float **norm;               /* [n_norms] memory of norm.h; NULL without a backward pass */
    struct mix_rows *rows;      /* scratch: [most experts of a mix] */
    struct mix_expert *experts; /* scratch: [net.n_experts] */
    struct mix_use *uses;       /* scratch: [the uses of all experts] */
    float *scratch;             /* [net.scratch] for ops */
    /* Attention reads a list where it lies, so a list may have any length. The chunk's rows begin
     * at example `first` of the batch. */
    const struct batch *batch;
    const struct model_rows *embeddings;
    size_t first;
    const struct item_grads *item_grads; /* [net.n_attentions]; NULL in scoring */
    const struct weights *weights;       /* the caller's packed weights; NULL: none */
    struct surgery *surgery;             /* the caller's, for pcgrad and mgda; NULL: none */
    bool is_scoring;                     /* true also if the chunk has gradients for the health statistics */
};

/* Allocates every buffer but NET_Y for `rows` rows, zeroed so that padding stays 0. With 0
 * rows it makes a view. */
enum status level_chunk_create(const struct net *net, bool backward, size_t rows, struct level_chunk **out,
                               struct error *err) MUST_USE;
/* Makes the chunk's products use these packed weights, which may be NULL. Call it at most once. */
enum status level_chunk_use(struct level_chunk *c, const struct net *net, const struct weights *weights,
                            struct error *err) MUST_USE;
void level_chunk_destroy(struct level_chunk *c);

/* Points the view at the buffers that `of` has, from its row `first` on. */
void level_chunk_view(struct level_chunk *view, const struct net *net, const struct level_chunk *of, size_t first);

#endif
