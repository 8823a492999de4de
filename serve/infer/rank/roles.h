/* Decides whether each feature of a model belongs to the user, the item or the pair (its *role*, infer_split.h).
 * That depends on which inputs a request gives for each candidate.
 *
 *   user   The feature reads none of these inputs.
 *   item   It reads one of them, the item's id, and no other input. Reading a side table's column counts
 *          as reading the table's key. Reading a counter that no request changes (is_steady,
 *          loaded_history.h) counts as reading the columns that the counter is grouped by.
 *   pair   All others: crosses of user and item, attention, further inputs of the candidates, and
 *          the item's counters that change with time or with a request's events.
 *
 * The time at which counters and dated side tables are read does not count as an input here, since the
 * cache of items records for which times each result is valid.
 *
 * The item's id is not configured. It is taken to be the candidates' input from which, by itself, the widest part
 * of the network's input follows. Optional inputs (loaded_inputs.h) do not change the roles. So if one candidate is
 * a new item that brings its own values, the others can still use the cache. */
#ifndef MTPS_SERVE_INFER_RANK_ROLES_H
#define MTPS_SERVE_INFER_RANK_ROLES_H

#include "model/infer/infer_split.h"
#include "serve/infer/deferred_features.h"

struct roles {
    struct arena arena;
    bool *varies;      /* [n_wide] each candidate has its own value of this input */
    size_t item_input; /* the input with the item's id; SIZE_MAX: no feature depends on the item alone */
    bool time_varies;  /* the request gives a time for each candidate, and not one for all */
    bool is_cacheable; /* false if an item's features depend on the candidate's own time */
    bool *is_small;    /* [n_features] the feature's rows come multiplied by the first layer (small_tables.h) */
    struct infer_split *split;
    /* The features and columns that are parsed for the user, for an item, and for each pair of them. The last also
     * has the columns that turn logits into scores. */
    struct row_part parts[N_ROLES];
    bool *reads[N_ROLES]; /* [n_wide] the inputs that are read for the user, an item or a pair */
    bool has_pairs;       /* some feature or score column depends on both the user and the candidate */
    /* User-item features that are computed for a chunk of candidates at once, not row by row; or NULL. */
    struct deferred_features *deferred;
    /* The counters that are computed row by row, for each user-item pair. `groups` selects the columns in their
     * `of`. Those are parsed first, to find the counters' states. */
    struct counter_choice pair_counters;
    struct row_part groups;
    /* The counters that the named scores read, if these scores are computed for all candidates at once; otherwise
     * empty. In that case the counters are not read again for each user-item pair. Only the columns that they group
     * by are parsed, as part of `groups`. */
    struct counter_choice score_counters;
    bool has_sent_counter; /* the user's row has a value for a counter of the named scores */
    /* The inputs beside its id that an item's features read. An item that is sent with a value for one of them
     * differs from the bundle's, and its result is not cached. */
    size_t *overrides, n_overrides;
    /* The user's list features, such as histories, that are pooled by attention with each candidate as the target.
     * They are indexes among the id features, and are parsed with the user's features. */
    size_t *lists, n_lists;
};

/* Assigns each feature to the user, the item or the pair, for requests whose candidates have the inputs in `varies`.
 * has_sent_counter: the user's row has a value for a counter of the named scores. Close *r also after a failure. */
enum status roles_open(struct roles *r, const struct mtps_model *m, const bool *varies, bool has_sent_counter,
                       struct error *err) MUST_USE;
void roles_close(struct roles *r);

/* Returns whether a value that is computed from the columns marked in columns[n_columns] depends on the user, the
 * item or the pair. */
enum infer_role roles_of_columns(const struct roles *r, const struct mtps_model *m, const bool *columns);

/* Adds a feature to features[n_features], and what it reads to columns[n_columns]. */
void roles_choose_feature(const struct mtps_model *m, size_t feature, bool *features, bool *columns);

/* Splits the forward pass into the parts for the user, the item and the pair (infer_split.h). of_feature says to
 * which of them each feature belongs. is_small marks the features whose embeddings are premultiplied by the first
 * layer (small_tables.h), and may be NULL. many_users says that one call may score several users. */
enum status roles_split(const struct mtps_model *m, const enum infer_role *of_feature, const bool *is_small,
                        bool many_users, struct infer_split **out, struct error *err) MUST_USE;

#endif
