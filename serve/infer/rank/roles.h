/* Divides a model's features among the roles of infer_split.h, by the inputs that a request
 * gives for each candidate.
 *
 *   user   The feature reads none of these inputs.
 *   item   It reads one of them, the item's id, and no other input. Side tables count as their key,
 *          and steady counters (loaded_history.h) as their `of`.
 *   pair   All others: crosses of user and item, attention, further inputs of the candidates, and
 *          the item's counters that change with time or with a request's events.
 *
 * The time of counters and dated side tables is no input in this sense, since the cache knows at
 * which times an item's partial holds.
 *
 * The item's id is the input that alone decides the most columns of x. Optional inputs do not
 * change what the item's features are, so that one new item among the candidates leaves the cache
 * to the others. */
#ifndef MTPS_SERVE_INFER_RANK_ROLES_H
#define MTPS_SERVE_INFER_RANK_ROLES_H

#include "model/infer/infer_split.h"
#include "serve/infer/deferred_features.h"

struct roles {
    struct arena arena;
    bool *varies;      /* [n_wide] each candidate has its own value of this input */
    size_t item_input; /* the input with the item's id; SIZE_MAX: no feature has the item's role */
    bool time_varies;  /* each candidate has its own time */
    bool is_cacheable; /* false if a candidate's own time decides the item's partial */
    bool *is_small;    /* [n_features] the feature comes as the projected rows of a small table */
    struct infer_split *split;
    /* What is parsed for each role. That of pairs includes what follows the logits. */
    struct row_part parts[N_ROLES];
    bool *reads[N_ROLES];               /* [n_wide] the inputs that each part reads */
    bool has_pairs;                     /* the pairs' part is not empty */
    struct deferred_features *deferred; /* the deferred features of the pairs' part; or NULL */
    /* The counters that the pairs' part reads and does not defer, and the part that gives their keys before it. */
    struct counter_choice pair_counters;
    struct row_part groups;
    /* The counters of the named scores, if these are computed by columns. The pairs' part then
     * leaves out their terms, and `groups` gives these keys too. */
    struct counter_choice score_counters;
    bool has_sent_counter; /* the user's row has a value for a counter of the named scores */
    /* The inputs beside its id that the item's part reads. A partial that is made with a value of
     * one of them is not the item's usual one. */
    size_t *overrides, n_overrides;
    /* The user's lists that attention pools against each candidate, as places among the id
     * features. They are parsed with the user's part. */
    size_t *lists, n_lists;
};

/* Assigns the roles, for requests whose candidates have the inputs in `varies`. has_sent_counter: the user's row has
 * a value for a counter of the named scores. Close *r also after a failure. */
enum status roles_open(struct roles *r, const struct mtps_model *m, const bool *varies, bool has_sent_counter,
                       struct error *err) MUST_USE;
void roles_close(struct roles *r);

/* The role of a value that follows from the chosen columns[n_columns]. */
enum infer_role roles_of_columns(const struct roles *r, const struct mtps_model *m, const bool *columns);

/* Adds a feature to features[n_features], and what it reads to columns[n_columns]. */
void roles_choose_feature(const struct mtps_model *m, size_t feature, bool *features, bool *columns);

/* The split of a model whose features have these roles. is_small is as in struct roles, or NULL. */
enum status roles_split(const struct mtps_model *m, const enum infer_role *of_feature, const bool *is_small,
                        bool many_users, struct infer_split **out, struct error *err) MUST_USE;

#endif
