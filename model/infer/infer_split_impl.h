/* The plan for scoring the user's and the item's inputs apart (infer_split.h). infer_split_plan.c makes it, and
 * infer_split.c follows it. */
#ifndef MTPS_MODEL_INFER_INFER_SPLIT_IMPL_H
#define MTPS_MODEL_INFER_INFER_SPLIT_IMPL_H

#include "model/infer/infer_impl.h"
#include "model/infer/infer_split.h"

/* A list of the model's inputs, as indices, sorted by the inputs' names. */
struct input_list {
    size_t *v, n;
    size_t width; /* the sum of the inputs' widths */
};

/* One ensemble member's first-layer weights for the inputs of the user, the item or the pair. If both pointers are
 * NULL, the weights are read in place. */
struct role_weights {
    float *packed;
    uint32_t *rounded; /* the weights rounded to bf16, for products in that format */
};

/* The destination to which one of the model's inputs is copied for the forward pass: a buffer of activations, and
 * the input's columns in it. */
struct role_gathered {
    const struct net_part *part;
    const struct net_gathered *at;
};

struct role_plan {
    /* The inputs of the first layer, by how they enter its sums: multiplied by its weights, as embedding rows that
     * are multiplied already, or as one-hot levels that each select a row of the weights. */
    struct input_list multiplied, projected, levels;
    struct role_weights *weights; /* [members] layer 1's weights for the inputs in `multiplied` */
    struct input_list direct;
    struct role_gathered *gathered;
    struct net_level *steps;  /* the nodes to run for the user, the item or the pair, in order */
    struct net_columns *kept; /* activations to store for a user or item: logits, and what pairs need */
    size_t n_gathered, n_steps, n_kept;
    size_t n_early_steps; /* the first so many `steps` must run before the first dense layer */
    /* The layout of what one ensemble member precomputes for a user or an item: the first layer's sums, if any, then
     * the `kept` activations from at_kept on, and the logits from at_logits on. It has `width` floats. */
    size_t at_kept, at_logits, width;
};

struct infer_split {
    const struct infer *f;
    struct arena arena;
    struct role_plan roles[N_ROLES];
    size_t n_members; /* the models of the ensemble; 1 without one */
    size_t n_sums;    /* the outputs of layer 1 (N); 0 without layer 1 */
    /* Whether the first layer is computed once for the user, once for each item, or for each pair of them. With
     * ROLE_PAIR, the user's and the item's parts of its sums are precomputed separately, and added for each pair. */
    enum infer_role x_role;
};

/* Decides for each node of the net whether it runs once for the user, once for each item or for each pair, from the
 * `roles` of the inputs that it depends on. It fills s->x_role, and `gathered`, `steps` and `kept` of each of
 * s->roles. Defined in infer_split_nodes.c. */
enum status split_sort_nodes(struct infer_split *s, const enum infer_role *roles, struct error *err) MUST_USE;

/* Returns where an input's rows begin in the weight matrix of the model's first layer. */
static inline const float *split_weights(const struct infer *f, size_t input)
{
    const struct net_block *b = &f->m->net.blocks[f->m->net.x_block];
    return f->params + b->w + f->m->x_offset[input] * b->n;
}

#endif
