/* What the files of the inference forward share. */
#ifndef MTPS_MODEL_INFER_INFER_IMPL_H
#define MTPS_MODEL_INFER_INFER_IMPL_H

#include "model/metrics/watch.h"

/* A stretch of the chain. */
enum segment_kind {
    SEGMENT_DENSE,  /* k columns of x times k rows of W: ids and dense numbers */
    SEGMENT_ONE_HOT /* one row of W: fma(1, w, s) = s + w and fma(0, w, s) = s */
};
struct segment {
    enum segment_kind kind;
    size_t first, n_inputs; /* in infer.order */
    size_t row, k;          /* in W and, for DENSE, columns [row, row + k) of x */
    bool packed;            /* infer.packed holds it as it is cut */
    size_t rounded;         /* on bf16: its place in infer.rounded_w */
};

struct infer {
    const struct model *m; /* must outlive the infer */
    struct arena arena;
    struct infer **others; /* [n_others] the members after the first, if m owns an ensemble */
    size_t n_others;
    float *params;         /* [P] */
    float *own_params;     /* the same if they are a copy, else NULL */
    float *w;              /* [D, N] rows of layer 1 in name order */
    float *packed;         /* [D, N] the same, every segment as gemm_pack has it */
    const float *bias;     /* [N] in params */
    size_t *order;         /* [n_order] inputs of x by name */
    size_t n_order;
    size_t *direct; /* [m->n_direct] direct inputs by name */
    struct segment *segments;
    size_t n_segments;
    const struct bf16_kernels *bf16; /* NULL: f32 */
    struct weights *rounded;
    uint32_t *rounded_w; /* w for products on bf16; NULL: layer 1 gives logits, which stay f32 */
    float *side_params[N_SIDES]; /* of the retrieval task's sides, in their layouts */
};

static inline const struct infer *infer_of_member(const struct infer *f, size_t member)
{
    return member == 0 ? f : f->others[member - 1];
}

struct infer_ensemble_work {
    size_t max_rows;
    float **logits;       /* [members][max_rows, K] of the last forward pass */
    float **pooled;       /* [n_ids] for model_rows.pooled; points into pooled_floats */
    float *pooled_floats; /* [max_rows, members * widths of all id inputs] */
};

struct infer_work {
    const struct infer *f;
    struct arena arena;
    struct infer_ensemble_work *ensemble; /* NULL unless the model owns an ensemble */
    struct level_chunk *chunk;
    float *x; /* [NET_CHUNK, D] pooled rows and numbers in name order */
    float *y; /* [NET_CHUNK, N] */
    struct infer_lists *lists; /* NULL: the model has no projected rows */
    infer_see *see; /* NULL: nobody watches */
    void *see_arg;
    struct level_chunk *side_chunk[N_SIDES]; /* NULL without a retrieval task */
};

/* Makes w->chunk the rows from `first` on, as many as it takes, and computes what comes before layer 1. */
void infer_before_layer1(const struct infer *f, const struct batch *b, const struct model_rows *rows,
                         size_t first, struct infer_work *w);
/* The chunk's values of an input of x, into rows with stride ld. The early level must have run. */
void infer_gather(const struct model *m, size_t input, const struct level_chunk *c, float *out, size_t ld);
/* Segment s of the chunk's rows, added to w->y; go_on false: as the first, to +0. */
void infer_add_segment(const struct infer *f, const struct segment *s, bool go_on, struct infer_work *w);
void infer_add_bias(const struct infer *f, size_t n, struct infer_work *w);
/* From w->y to the chunk's last buffer. */
void infer_after_layer1(const struct infer *f, struct infer_work *w);

/* From the chunk's last buffers to logits[c->n, K]. */
void infer_copy_logits(const struct model *m, const struct level_chunk *c, float *logits);
/* infer_forward() for f alone, even if its model owns an ensemble. */
void infer_one_model(const struct infer *f, const struct batch *b, const struct model_rows *rows,
                     struct infer_work *w, float *logits);

/* infer_ensemble.c */
enum status infer_ensemble_work_create(const struct ensemble *e, size_t max_rows, struct arena *arena,
                                       struct infer_ensemble_work **out, struct error *err) MUST_USE;
void infer_ensemble_forward(const struct infer *f, const struct batch *b, const struct model_rows *rows,
                            struct infer_work *w, float *logits);

/* infer_sides.c. Both do nothing for a model without a retrieval task. */
enum status infer_sides_create(struct infer *f, struct error *err) MUST_USE;
enum status infer_sides_work_create(struct infer_work *w, size_t max_rows, struct error *err) MUST_USE;

/* infer_project.c. A failure shows in arena_status(). */
struct infer_lists *infer_lists_create(struct arena *arena);
/* Some inputs, and the rows of layer 1's sums to which they are added. */
struct infer_summed {
    const size_t *inputs;
    size_t n_inputs;
    float *y;
    size_t ld;
};
/* Adds those that are projected, for rows [first, first + n) of the batch. */
void infer_add_projected(const struct infer *f, const struct batch *b,
                         const struct infer_projected *projected, const struct infer_summed *to,
                         size_t first, size_t n, struct infer_work *w);

#endif
