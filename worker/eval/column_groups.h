/* Groups the features by the raw columns that they are computed from (data/feature/column_sources.h), for
 * permutation importance. A column's worth shows only if all its features are shuffled together, since they may be
 * redundant with each other. A counter that gives an age or seconds also belongs to the group of its time column. */
#ifndef MTPS_WORKER_EVAL_COLUMN_GROUPS_H
#define MTPS_WORKER_EVAL_COLUMN_GROUPS_H

#include "data/feature/column_sources.h"
#include "worker/eval/importance.h"

/* The group of features computed from one column is named by this prefix and the column's name. */
#define COLUMN_GROUP_PREFIX "column:"

struct column_groups {
    struct column_sources columns;
    struct importance_group *v; /* [columns.n] */
    /* The columns that features use only to group or order rows, such as the `of` of a counter and the time of a
     * join with as_of. They have no group of features here. So permutation importance shows no loss for them,
     * although the model may need them. */
    struct column_sources other_uses;
    struct arena arena;
};

/* Groups the schema's first n_features by the columns that they are computed from. Close the result also after a
 * failure. */
enum status column_groups_find(const struct schema *s, size_t n_features, struct column_groups *out,
                               struct error *err) MUST_USE;
void column_groups_close(struct column_groups *g);

/* Returns the group of features with this name, or NULL. */
const struct importance_group *column_groups_named(const struct column_groups *g, const char *name);

#endif
