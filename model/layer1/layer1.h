/* Layer 1: from distinct rows to the first activations of every unit at once.
 *
 *   x[B,D] = features in config order: pooled rows, levels as one-hot, dense numbers
 *   y[B,N] = x W + b,   W[D,N] all experts' and gates' first layers side by side
 *
 * Two forms with the same mathematics, chosen per feature (model_input.project):
 *   gather   copy pooled rows into x, one wide matrix product
 *   project  multiply each distinct row by its feature's slice W_f once, then add
 *            up projected rows per example; backward sums dy per distinct row
 * one_hot features add rows of W directly; they are never multiplied.
 * Sums follow one sequence fixed by the batch, however threads divide the work.
 * The gather form is the oracle of the project form in tests. */
#ifndef MTPS_MODEL_LAYER1_LAYER1_H
#define MTPS_MODEL_LAYER1_LAYER1_H

#include "model/layers/row_grads.h"
#include "model/layers/sums.h"

struct layer1_spec {
    const struct model_input *inputs; /* copied; they lie in x one after the other */
    size_t n_inputs;
    size_t n_out; /* N, a multiple of 16 */
    size_t w, b;  /* the offsets of W[D, N] and b[N] in the parameters */
    /* The gather form multiplies on bf16 (bf16.h), and dy is stored so. NULL: f32. */
    const struct bf16_kernels *bf16;
};

struct layer1; /* shapes; read-only */
enum status layer1_create(const struct layer1_spec *spec, struct layer1 **out, struct error *err) MUST_USE;
void layer1_destroy(struct layer1 *l);
bool layer1_is_bf16(const struct layer1 *l);

/* The memory of one lane at a time, shared by n_threads threads. The gradients of the
 * layer's id features become sources of row_grads. */
struct layer1_work;
enum status layer1_work_create(const struct layer1 *l, const struct model_caps *caps, size_t n_threads,
                               struct row_grads *row_grads, struct layer1_work **out,
                               struct error *err) MUST_USE;
void layer1_work_destroy(struct layer1_work *w);

/* Where the lane keeps the values of an input that model_input_attends(), and their gradients. The
 * caller writes the values before layer1_forward(), and reads the gradients after layer1_backward(). */
struct layer1_columns {
    float *x, *dx; /* [B, ld] */
    size_t ld;
};
struct layer1_columns layer1_columns_of(const struct layer1_work *w, size_t input);

/* A step consists of these stages. Each must be complete on all threads before the next begins,
 * except that backward needs only the forward of the same examples. */

/* 1. On one thread. The arguments are borrowed until the step ends. */
void layer1_begin(struct layer1_work *w, const float *params, const struct batch *b,
                  const struct model_rows *rows);
/* 2. Pack the weights of gathered features, and compute the bias and the projected features'
 * part of y[B, N] for the whole lane. That job consists of equal units, which threads may
 * divide in any way. Without such features it has none. */
void layer1_pack(const struct layer1_work *w, struct share *share);
size_t layer1_project_units(const struct layer1_work *w);
void layer1_project(const struct layer1_work *w, size_t thread, struct range units, float *y);
enum { LAYER1_UNITS = 4 }; /* neighbouring units that are fastest together */
/* 3. Computes y[n, N] of n examples; if a feature is projected, these are rows of the y of
 * stage 2. With y16 the result goes there, and y is scratch. */
void layer1_forward(const struct layer1_work *w, struct range examples, float *y, uint16_t *y16);
/* dy is that of the whole lane, with stride N, here and below. */
void layer1_backward(const struct layer1_work *w, struct range examples, struct sums_rows dy);
/* 4. The gradients of b and of W for gathered features; */
void layer1_sums(const struct layer1_work *w, struct sums_rows dy, struct sums *s);
/* those of W for levels and projected features. A thread may take several shares of them. */
void layer1_sums_by_id(const struct layer1_work *w, size_t thread, struct sums_rows dy, struct sums *s);
/* 5. The sources of row_grads are ready; after stage 3 already unless a feature is projected. */
bool layer1_projects(const struct layer1 *l);

#endif
