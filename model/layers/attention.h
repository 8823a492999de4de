/* Lists pooled by attention to another feature (DIN, Zhou et al. 2018, sec. 4.3): with
 * e_j the rows of a list and q the row of the target feature on the same example,
 *
 *   a_j = MLP([e_j, q, e_j - q, e_j q])        pooled = sum_j a_j e_j
 *
 * No softmax over a_j: how much there is of what the target asks for is information. An
 * item with a weight of its own counts a_j times that weight.
 * An empty list gives zeros.
 *
 * The rest of the model meets the results as rows of one more table, seen through a
 * single-valued feature with a row of its own per example; so every form of layer 1 and
 * every op reads them like any other feature, and leaves their gradient where rows have
 * theirs. The list itself is not in x.
 *
 * This file has the plan and the forward pass of scoring. attention_train.h has training. */
#ifndef MTPS_MODEL_LAYERS_ATTENTION_H
#define MTPS_MODEL_LAYERS_ATTENTION_H

#include <stdio.h>

#include "model/layers/layers.h"
#include "model/net.h"

struct plan;

/* Makes the attention of the model's spec: turns the inputs that have it into features of
 * tables behind the others. Before x is laid out. */
enum status attention_inputs(struct model *m, const struct model_spec *s,
                             struct error *err) MUST_USE;
/* Places parameters, attention/FEATURE/layer0/w [4 dim, out] and so on. */
void attention_plan(struct plan *p);
/* A network of the same form for a block, with the tensors NAME/layer0/w and so on. */
struct attention_mlp attention_plan_mlp(struct plan *p, const char *name, size_t dim,
                                        const struct sizes_cfg *hidden, enum activation activation);
/* A line of model_describe: "attention watched to video_id [64 36 1]". */
void attention_print(FILE *f, const struct attention *a);

/* Memory for one caller: results and their gradients. */
struct attention_work;
enum status attention_work_create(const struct model *m, size_t max_rows,
                                  struct attention_work **out,
                                  struct error *err) MUST_USE;
void attention_work_destroy(struct attention_work *w);

/* What the rest of the model reads: examples [first, first + n) of the batch as a batch
 * and rows of their own. Valid until the next call with this work. */
struct attention_view {
    struct batch batch;
    struct model_rows rows;
    float *const *pooled;   /* [n_attention] -> [n, dim] the rows of the added tables */
};

/* The view of examples [first, first + n), n <= max_rows, before they are pooled. */
const struct attention_view *attention_view_of(const struct model *m, const struct batch *b,
                                               const struct model_rows *rows,
                                               size_t first, size_t n,
                                               struct attention_work *w);

/* Pools list number i of the last view for scoring. It computes the formula above as it is
 * written, because the order of its sums defines the scores of a stored model. */
void attention_pool(const struct model *m, size_t i, const float *params, struct attention_work *w);
/* attention_view_of(), then attention_pool() for every list. */
const struct attention_view *attention_score(const struct model *m, const float *params,
                                             const struct batch *b, const struct model_rows *rows,
                                             size_t first, size_t n, struct attention_work *w);

#endif
