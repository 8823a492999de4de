/* One layer of a transformer's encoder (Vaswani et al. 2017, sec. 3.1) as an op over a sequence.
 * It has two sublayers, each inside a residual connection with a layer norm:
 *
 *   attend(x) = heads(x query, x key, x value) out        feed(x) = f(x hidden) back
 *
 *   norm after:   x = norm(x + dropout(sublayer(x)))
 *   norm before:  x = x + dropout(sublayer(norm(x)))
 *
 * Every matrix has a bias. Its products follow train.precision if they are large (list_product.h).
 * The heads, and all of scoring, are in f32. */
#ifndef MTPS_MODEL_SEQUENCE_TRANSFORMER_H
#define MTPS_MODEL_SEQUENCE_TRANSFORMER_H

#include "model/sequence/sequence.h"

enum transformer_norm { TRANSFORMER_NORM_AFTER, TRANSFORMER_NORM_BEFORE };

struct transformer_cfg {
    size_t heads, hidden;
    enum activation activation;
    enum transformer_norm norm;
    bool causal;
    double dropout;
};

/* Adds a transformer layer to the net. Its tensors' names begin with `name`. It computes outputs only for the newest
 * max_len items, each of which attends to all items of the input. */
struct sequence_value transformer_plan(struct plan *p, const char *name, const struct transformer_cfg *cfg,
                                       struct sequence_value in, size_t max_len);

#endif
