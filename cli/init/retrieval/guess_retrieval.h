/* The draft of a retrieval task, for a log of users and items without labels. Private to cli/init.
 * Its stages take the place of those that deal with labels (guess_impl.h). */
#ifndef MTPS_CLI_INIT_RETRIEVAL_GUESS_RETRIEVAL_H
#define MTPS_CLI_INIT_RETRIEVAL_GUESS_RETRIEVAL_H

#include "cli/init/guess.h"

struct guess_role {
    struct guess_column *column;
    const char *why; /* completes "because" */
};

struct guess_retrieval {
    struct guess_role user, item;
    const char
        *order; /* the expression that orders a user's rows; NULL: they have no order */
    const struct join_cfg *items; /* the side table of the items; NULL: none */
};

/* ---- guess_roles.c ---- */

/* Whether the request names a user or an item, or else the log has nothing like a label. It needs
 * the profiles. */
bool guess_wants_retrieval(const struct guess *g, const struct guess_request *q);
/* Decides the kinds of the columns, and sets g->retrieval and its task. ST_USAGE if the user's or
 * the item's column is not clear. */
enum status guess_roles(struct guess *g, const struct guess_request *q,
                        struct error *err) MUST_USE;

/* ---- guess_recipe.c ---- */

/* Sizes and rates, by rule. It needs the split. */
void guess_retrieval_plan(struct guess *g);
/* Appends the keys of `data` that only retrieval has. */
void guess_retrieval_data(struct guess *g, struct buffer *b);
/* Appends the entries of `features` that read the user's history. */
void guess_retrieval_features(struct guess *g, struct buffer *b);
/* Appends all that follows `features`. */
void guess_retrieval_model(struct guess *g, struct buffer *b);

#endif
