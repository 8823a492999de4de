/* What the files of layer 1 share. */
#ifndef MTPS_MODEL_LAYER1_LAYER1_IMPL_H
#define MTPS_MODEL_LAYER1_LAYER1_IMPL_H

#include "common/base/mem.h"
#include "model/layer1/layer1.h"
#include "model/layer1/layer1_kernels.h"

enum { MAX_PROJECT_DIM = 256, LINE = 16 /* floats of a cache line */ };

struct layer1 {
    struct arena arena;
    struct model_input *inputs;
    size_t n_inputs, n_in, n_out;
    size_t w, b;
    size_t *offset; /* [n_inputs] first row of W */
    bool gathers;   /* some input goes through x */
    size_t *project; /* inputs in project form, config order */
    size_t n_project;
    size_t *one_hot; /* the same of one_hot inputs */
    size_t n_one_hot;
    const struct layer1_kernels *kernels;
    const struct bf16_kernels *bf16; /* NULL: f32 */
};

/* Inputs that go through one x and one product. Narrow products are slow, so a run passes over
 * inputs of other forms wherever matrix_allows_rows(). Otherwise they end it. */
struct layer1_run {
    size_t first, end; /* inputs */
    size_t width;
    struct range id_columns; /* from its first id feature to its last; these need a gradient */
    struct matrix all, ids;  /* its rows of W, and those of id_columns */
    float *x, *dx;           /* [B, ld]; dx begins at id_columns.first */
    size_t ld;
};

#define NO_USUAL UINT32_MAX

/* A feature in project form. */
struct layer1_feature {
    const struct model_input *input;
    const struct batch_id *id; /* of the current batch */
    size_t w;                  /* the offset of its rows of W */
    float *de;                 /* [blocks of columns, U_f, width] each block's part of dE */
    size_t base;               /* single-valued: its first row of p */
    uint32_t usual;            /* the id of many examples (layer1_project.c), or NO_USUAL */
    bool opens;                /* it begins a new group of features, which fills p again */
};

/* The block of the columns of dy that a thread has fetched last. */
struct layer1_fetched {
    uint64_t step; /* of layer1_work; 0: none yet */
    size_t number;
    const float *rows;
    size_t ld;
    float total[KERNEL_COLS]; /* the sum of all rows */
    bool has_total;
};

/* What one thread needs for the project form. */
struct layer1_scratch {
    float *p;        /* [rows, KERNEL_COLS] projected rows; backward, sums of dy */
    float *e;        /* some distinct rows */
    struct kernel_feature *group; /* [n_project] the features whose rows p holds */
    float *scale;    /* [examples] pooling factors of a list */
    float *block;    /* [B, KERNEL_COLS] one block of the columns of dy */
    _Alignas(64) struct layer1_fetched fetched;
};

struct layer1_work {
    const struct layer1 *l;
    struct arena arena;
    size_t max_rows, n_threads;
    const float *params; /* of the step, as are b and rows */
    const struct batch *b;
    const struct model_rows *rows;
    struct layer1_run *runs;         /* [n_runs] */
    struct layer1_columns *columns;  /* [n_inputs] of the ids in runs */
    struct layer1_feature *features; /* [n_project] */
    struct layer1_scratch *scratch;  /* [n_threads] */
    size_t n_runs, n_blocks;
    size_t row_parts; /* into which the project form cuts the examples */
    uint64_t step;    /* counts layer1_begin() */
};

static inline size_t layer1_padded(size_t floats)
{
    return (floats + LINE - 1) / LINE * LINE;
}

/* Otherwise the gradient of the bias is summed with the first run's product. */
static inline bool layer1_sums_bias_by_id(const struct layer1 *l)
{
    return !l->gathers || l->n_project > 0;
}

/* The project form's part of layer1_work_create and of layer1_begin. */
enum status layer1_project_allocate(struct layer1_work *w, const struct model_caps *caps,
                                    struct row_grads *row_grads, struct error *err) MUST_USE;
void layer1_project_begin(struct layer1_work *w);

#endif
