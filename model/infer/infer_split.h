/* Scores rows that have inputs in common, such as the candidates of one user.
 *
 * Each input has a *role*: it belongs to the user, the item or the pair. What the user's or the item's inputs
 * contribute to a row is a vector, their *partial*, which is computed once and used for any number of rows. It
 * holds, for each member of an ensemble:
 *
 *   - their terms of layer 1's sums, if layer 1 has inputs of other roles, too;
 *   - the values that depend on them alone, where a node with other inputs reads them: features, or
 *     the results of any nodes, such as a tower or self-attention over a history;
 *   - their terms of the logits, if some are added straight to those, as in a linear model.
 *
 * The layout and the bits of an item's partial are the same in all plans (struct infer_split) that assign
 * the same inputs to the item, so one cache serves them all.
 *
 * A row's bits depend on the row, the parameters and the roles alone. Its sums have another
 * order than those of infer_forward(), so logits agree within 1e-6 of their size. */
#ifndef MTPS_MODEL_INFER_INFER_SPLIT_H
#define MTPS_MODEL_INFER_INFER_SPLIT_H

#include "model/model.h"

enum infer_role {
    ROLE_USER,
    ROLE_ITEM,
    ROLE_PAIR, /* depends on both the user and the item, so it is computed for each row */
    N_ROLES
};

enum { INFER_SPLIT_ROWS = 128 }; /* the most rows of one call */

struct infer_split_spec {
    /* [n_inputs] Whether each input belongs to the user, the item or the pair. A list that attention pools has its
     * target's role, or else ROLE_PAIR. */
    const enum infer_role *role;
    const bool *projected; /* [n_inputs] whether its embeddings are premultiplied by the first layer */
    bool many_users;       /* a call may have many users, so the weights of the user's inputs are worth packing */
};

/* A plan for scoring that computes the user's and the item's inputs apart, so that their results can be reused. It
 * is read-only after creation, and borrows f. */
struct infer_split;
enum status infer_split_create(const struct infer *f, const struct infer_split_spec *spec, struct infer_split **out,
                               struct error *err) MUST_USE;
void infer_split_destroy(struct infer_split *s);

/* Returns the number of floats in the reusable partial result of a user or an item: a multiple of 16, and possibly
 * 0. */
size_t infer_split_width(const struct infer_split *s, enum infer_role role);

/* Rows [first, first + n) of a batch. Only the inputs that the call computes need values: the user's, the item's or
 * the pair's. */
struct infer_split_rows {
    const struct batch *batch;
    const struct model_rows *rows;
    const struct infer_projected *projected; /* embedding rows already multiplied by the first layer */
    size_t first, n;
};

/* Computes partials[n, width], the reusable results of the user's inputs (ROLE_USER) or the item's (ROLE_ITEM). */
void infer_split_partials(const struct infer_split *s, enum infer_role role, const struct infer_split_rows *in,
                          struct infer_work *w, float *partials);

/* The partial results of one row's user and item. `item` may be NULL if no input belongs to the item. */
struct infer_partials {
    const float *user, *item;
};

/* Computes logits[n, K] from partials[n], the results for each row's user and item, and from the inputs that depend
 * on both (ROLE_PAIR). */
void infer_split_finish(const struct infer_split *s, const struct infer_partials *partials,
                        const struct infer_split_rows *in, struct infer_work *w, float *logits);

#endif
