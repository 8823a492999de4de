/* The activations of some rows and their gradients, for every buffer of a net. A chunk either
 * owns its memory or is a view of some rows of other chunks. */
#ifndef MTPS_MODEL_CHUNK_H
#define MTPS_MODEL_CHUNK_H

#include "model/layers/mix.h"
#include "model/layers/weights.h"

/* The gradients of a list feature's item embeddings, for all examples of a lane. */
struct item_grads {
    float *v; /* [max_items, dim] */
    size_t max_items;
};

/* The activations and gradients of up to `max` rows, in buffers of shape [n, buffer.width]. The caller sets those of
 * NET_Y, the first layer's output. grad is all NULL when there is no backward pass. */
struct level_chunk {
    struct arena arena;
    size_t n, max;       /* rows now, and at most */
    float **act, **grad; /* [n_buffers] */
    /* [n_buffers] The activations and gradients in bf16, for the buffers of layers whose outputs are stored as bf16
     * (weights.h). They replace `act` and `grad` there, and are NULL for other buffers. Only the buffer NET_Y, the
     * first layer's output, may use both forms: the columns that this layer computes are here, and its other columns
     * are in `act` and `grad`. */
    uint16_t **act16, **grad16;
    float **pre;                /* [n_buffers] values before the activation; NULL where not needed */
    const uint64_t *keys;       /* [n] the rows' random keys for dropout; NULL: no dropout, as in scoring */
    float **norm;               /* [n_norms] what each layer norm keeps for the backward pass; NULL without one */
    struct mix_rows *rows;      /* scratch: [most experts that one gate mixes] */
    struct mix_expert *experts; /* scratch: [net.n_experts] */
    struct mix_use *uses;       /* scratch: [the experts of each gate, summed over the gates] */
    float *scratch;             /* [net.scratch] temporary floats, which any op of the net may overwrite */
    /* The batch, from which attention reads its lists in place, so that a list may have any length. The chunk's rows
     * begin at example `first` of the batch. */
    const struct batch *batch;
    const struct model_rows *embeddings;
    size_t first;
    const struct item_grads *item_grads; /* [net.n_attentions]; NULL in scoring */
    const struct weights *weights;       /* the caller's packed weights; NULL: none */
    struct surgery *surgery;             /* the caller's, for pcgrad and mgda; NULL: none */
    bool is_scoring; /* the rows are scored, not trained on, even if gradients are computed for statistics */
};

/* Allocates zeroed activations for `rows` rows, so that padding stays 0. It leaves out NET_Y, the first layer's
 * output, which the caller sets. With 0 rows it makes a view for level_chunk_view(). */
enum status level_chunk_create(const struct net *net, bool backward, size_t rows, struct level_chunk **out,
                               struct error *err) MUST_USE;
/* Makes the chunk's matrix products use these weights, which are already packed for the kernels. They may be NULL.
 * Call it at most once. */
enum status level_chunk_use(struct level_chunk *c, const struct net *net, const struct weights *weights,
                            struct error *err) MUST_USE;
void level_chunk_destroy(struct level_chunk *c);

/* Points the view at the activations and gradients that `of` has, from its row `first` on. */
void level_chunk_view(struct level_chunk *view, const struct net *net, const struct level_chunk *of, size_t first);

#endif
