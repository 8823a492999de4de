/* Embedding tables with few rows, such as those of a category or an age group, are multiplied by the first layer
 * when a model is opened. For such a feature, ranking then only adds a precomputed row, instead of multiplying its
 * embedding for each candidate.
 *
 * That changes the order of the sums, and so the scores' last bits. Whether a table counts as small therefore
 * depends only on the ids that have a row, and not on how the version is split into parts or deltas. */
#ifndef MTPS_SERVE_INFER_RANK_SMALL_TABLES_H
#define MTPS_SERVE_INFER_RANK_SMALL_TABLES_H

#include "common/base/containers/sets.h"
#include "common/base/status.h"
#include "serve/infer/include/mtps.h"

/* The few embedding rows of one feature, multiplied by the first layer in advance. */
struct small_table {
    struct key_set keys; /* the keys that have a row, and that of a missing value */
    float *projected;    /* [keys.n, width] the rows times the first layer; NULL: the feature is multiplied as usual */
};

/* The embedding tables of a model that have so few rows that these are multiplied by the first layer in advance.
 * Read-only once the model is open. A zeroed struct has no table. */
struct small_tables {
    struct small_table *v; /* [n] indexed by feature; `projected` is NULL unless its table is small */
    size_t n, width;
};

/* Fills m->small, by multiplying the rows of small embedding tables by the first layer, for a model that multiplies
 * in f32. Close it also after a failure. */
enum status small_tables_open(struct mtps_model *m, struct error *err) MUST_USE;
void small_tables_close(struct small_tables *t);

static inline bool small_tables_have(const struct small_tables *t, size_t feature)
{
    return feature < t->n && t->v[feature].projected != NULL;
}

#endif
