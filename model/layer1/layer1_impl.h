/* What the files of layer 1 share. */
#ifndef MTPS_MODEL_LAYER1_LAYER1_IMPL_H
#define MTPS_MODEL_LAYER1_LAYER1_IMPL_H

#include <string.h>

#include "common/base/mem.h"
#include "model/layer1/layer1.h"
#include "model/layer1/layer1_kernels.h"

enum { MAX_PROJECT_DIM = 256, DIM_MULTIPLE = 16 };

/* Neighbouring inputs that go through x: one product per run. */
struct layer1_run {
    size_t first, end; /* inputs; those of another form are not in the run's way: they end it */
    size_t offset;     /* first row of W */
    size_t width;
    size_t before; /* width of the runs before it */
    bool has_ids;
};

struct layer1 {
    struct arena arena;
    struct model_input *inputs;
    size_t n_inputs, n_tables, n_in, n_out;
    size_t *offset;    /* [n_inputs] first row of W */
    size_t *table_dim; /* [n_tables] */
    struct layer1_run *runs;
    size_t n_runs, x_width; /* of all runs */
    size_t *project;        /* inputs in project form, config order */
    size_t n_project;
    const struct layer1_kernels *kernels;
    const struct bf16_kernels *bf16; /* NULL: f32 */
};

/* One project feature of the current batch. */
struct layer1_feature {
    struct kernel_rows rows;
    size_t base; /* first of its rows in p */
    size_t input;
    bool single; /* one id in every row of the batch */
    bool closes; /* it ends a group, and another follows (layer1_project.c) */
};

struct layer1_work {
    struct arena arena;
    size_t max_rows;
    float *x, *dx;   /* [B, width] x of one run after the other; dx of one run */
    float *scale;    /* [n_inputs, B] pooling factors, where pool is not sum */
    float *e, *de;   /* packed rows of all project features, and their gradients */
    float *p;        /* [sum of U_f, KERNEL_COLS] */
    float *block;    /* [B, KERNEL_COLS] one block of y or dy, packed */
    uint32_t *index; /* [B, n_project] rows of p, single-valued features */
    size_t n_single; /* ... of which there are so many */
    struct layer1_feature *features; /* [n_project] */
    struct layer1_bf16 *bf16;        /* NULL: f32 */
    _Alignas(64) float space[(KERNEL_SUMMED + MAX_PROJECT_DIM) * KERNEL_COLS]; /* kernel_rows.space */
};

/* Pooling factors of a multi-valued feature into scale[B]; NULL for sum or single-valued. */
const float *layer1_scale(const struct layer1 *l, const struct batch *b, size_t input,
                          struct layer1_work *w);

/* Project features: y.to = y.from + their part; dW of their part; row_grad += their part;
 * dbias += column sums of dy, which passes through the cache there anyway. */
void layer1_project_forward(const struct layer1 *l, const float *W, size_t ldw, const struct batch *b,
                            const struct model_rows *rows, struct layer1_work *w, struct kernel_sums y);
void layer1_project_backward(const struct layer1 *l, const float *W, size_t ldw, const struct batch *b,
                             struct layer1_work *w, const float *dy, size_t ldy, float *dW,
                             float *dbias, float *const *row_grad);

/* ---- steps that f32 and bf16 share ---- */

/* Columns [first, first + cols) of y, and the kernels for so many. */
struct layer1_block {
    size_t first, cols;
    const struct layer1_kernels *kernels;
};
/* 64, 32 or 16 columns for vector kernels, fewer for plain ones; none at the end. */
struct layer1_block layer1_block_at(const struct layer1 *l, size_t first);

/* Gives the run's inputs; row_grad += w->dx. Their stride is the run's width. */
const float *layer1_fill_x(const struct layer1 *l, const struct layer1_run *run, const struct batch *b,
                           const struct model_rows *rows, struct layer1_work *w);
void layer1_scatter(const struct layer1 *l, const struct layer1_run *run, const struct batch *b,
                    const struct layer1_work *w, float *const *row_grad);
/* Levels, in the first n columns of the given matrices. */
void layer1_one_hot_forward(const struct layer1 *l, size_t n, const float *W, size_t ldw,
                            const struct batch *b, float *y, size_t ldy);
void layer1_one_hot_backward(const struct layer1 *l, size_t n, const struct batch *b,
                             const float *dy, size_t ldy, float *dW, size_t ldw);
/* The project form: begin packs distinct rows and clears their gradients, block adds the
 * features' part to a block of y, end adds the gradients to row_grad. */
void layer1_project_begin(const struct layer1 *l, const struct batch *b,
                          const struct model_rows *rows, struct layer1_work *w);
void layer1_project_block(const struct layer1 *l, struct layer1_block k, const float *W, size_t ldw,
                          const struct batch *b, struct layer1_work *w, struct kernel_sums y);
void layer1_project_end(const struct layer1 *l, const struct batch *b, const struct layer1_work *w,
                        float *const *row_grad);

/* layer1_bf16.c. A failure shows in arena_status(). */
struct layer1_bf16 *layer1_bf16_create(const struct layer1 *l, const struct model_caps *caps, struct arena *arena);
/* Project feature i's distinct rows times a block of its weights, into w->p. */
void layer1_bf16_product(const struct layer1 *l, size_t i, struct layer1_block k,
                         struct layer1_work *w);

/* Row u of an id feature in the pulled rows. */
static inline const float *layer1_row(const struct layer1 *l, const struct batch *b,
                                      const struct model_rows *rows, const struct model_input *in,
                                      size_t u)
{
    uint32_t at = b->ids[in->place].row[u];
    const uint32_t *place = rows->place ? rows->place[in->table] : NULL;
    size_t row = place ? place[at] : at;
    if (!rows->part) return rows->rows[in->table] + row * l->table_dim[in->table];
    return rows->rows[in->table] + row * rows->part[in->table].width + rows->part[in->table].first;
}

/* memcpy without a call, so that the cache misses of many short rows overlap. */
static inline void layer1_copy_row(size_t n, const float *from, float *to)
{
    size_t i = 0;
    for (; i + 8 <= n; i += 8) memcpy(to + i, from + i, 8 * sizeof *to);
    if (i < n) memcpy(to + i, from + i, (n - i) * sizeof *to);
}

#endif
