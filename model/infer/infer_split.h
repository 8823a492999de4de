/* Scores rows that have inputs in common, such as the candidates of one user.
 *
 * Each input has a role. What the inputs of one role contribute to a row is a vector, its
 * *partial*, which is computed once and used for any number of rows. It holds, for each member:
 *
 *   - their terms of layer 1's sums, if layer 1 has inputs of other roles, too;
 *   - the values that depend on them alone, where a node with other inputs reads them: features, or
 *     the results of any nodes, such as a tower or self-attention over a history;
 *   - their terms of the logits, if some are direct inputs.
 *
 * The layout and the bits of an item's partial are the same in all splits that give the same inputs
 * the item's role, so one cache serves them all.
 *
 * A row's bits depend on the row, the parameters and the roles alone. Its sums have another
 * order than those of infer_forward(), so logits agree within 1e-6 of their size. */
#ifndef MTPS_MODEL_INFER_INFER_SPLIT_H
#define MTPS_MODEL_INFER_INFER_SPLIT_H

#include "model/model.h"

enum infer_role {
    ROLE_USER,
    ROLE_ITEM,
    ROLE_PAIR, /* computed for each row, so no partial result is kept */
    N_ROLES
};

enum { INFER_SPLIT_ROWS = 128 }; /* the most rows of one call */

struct infer_split_spec {
    /* [n_inputs] the role of each input. A list that attention pools has its target's role, or else ROLE_PAIR. */
    const enum infer_role *role;
    const bool *projected; /* [n_inputs] the input comes as projected rows */
    bool many_users;       /* a call may have many users, so the user role's weights are worth packing */
};

/* A plan for scoring with the inputs split by role. It is read-only after creation, and borrows f. */
struct infer_split;
enum status infer_split_create(const struct infer *f, const struct infer_split_spec *spec, struct infer_split **out,
                               struct error *err) MUST_USE;
void infer_split_destroy(struct infer_split *s);

/* Returns the number of floats in a role's partial: a multiple of 16, and possibly 0. */
size_t infer_split_width(const struct infer_split *s, enum infer_role role);

/* Rows [first, first + n) of a batch. Only the inputs of the role that is computed need values. */
struct infer_split_rows {
    const struct batch *batch;
    const struct model_rows *rows;
    const struct infer_projected *projected; /* as for infer_forward_projected() */
    size_t first, n;
};

/* Computes partials[n, width] of ROLE_USER or ROLE_ITEM. */
void infer_split_partials(const struct infer_split *s, enum infer_role role, const struct infer_split_rows *in,
                          struct infer_work *w, float *partials);

/* The partials of one row. `item` may be NULL if no input has that role. */
struct infer_partials {
    const float *user, *item;
};

/* Computes logits[n, K] from partials[n] and from the inputs of ROLE_PAIR. */
void infer_split_finish(const struct infer_split *s, const struct infer_partials *partials,
                        const struct infer_split_rows *in, struct infer_work *w, float *logits);

#endif
