/* The columns from which values are computed. Those of a feature are the columns that it reads,
 * through expressions and crosses. A column of a side table adds the columns of that table's key,
 * and a counter adds those of its `of`. A counter's `where` and `value` add nothing, because they
 * are read of earlier rows. */
#ifndef MTPS_DATA_FEATURE_COLUMN_SOURCES_H
#define MTPS_DATA_FEATURE_COLUMN_SOURCES_H

#include "common/base/containers/name_index.h"
#include "common/base/mem.h"
#include "data/feature/schema_plan.h"

/* A set of the input columns from which features or expressions are computed. To begin, set `schema`, which is
 * borrowed, and zero the rest. */
struct column_sources {
    const struct schema *schema;
    const char **names; /* [n] each once, in the order in which they were found */
    size_t n, capacity;
    struct name_index index;
    struct arena arena;
};
void column_sources_close(struct column_sources *c);

/* Adds the source columns of a feature. Like all column_sources_add functions, it fails only for lack of memory. */
enum status column_sources_add_feature(struct column_sources *c, size_t feature, struct error *err) MUST_USE;
/* Adds the columns of an expression. An absent or faulty one has none. */
enum status column_sources_add_text(struct column_sources *c, const struct text_cfg *text, struct error *err) MUST_USE;
/* Adds the columns of a counter's `of`. */
enum status column_sources_add_group(struct column_sources *c, const struct counter_cfg *counter,
                                     struct error *err) MUST_USE;
/* Adds what ranking reads besides features: the columns of named scores and of durations. */
enum status column_sources_add_scores(struct column_sources *c, struct error *err) MUST_USE;

static inline bool column_sources_have(const struct column_sources *c, const char *name)
{
    return name_index_find(&c->index, name) != SIZE_MAX;
}

/* Returns where a column comes from: the log, a side table or a counter, coded as `owner` in struct raw_columns. A
 * column of sparse text belongs to the log. */
int column_owner(const struct schema *s, const char *name);

static inline bool column_is_of_log(const struct schema *s, const char *name)
{
    int owner = column_owner(s, name);
    return owner < 0 && owner != COLUMN_OF_COUNTER;
}

/* Returns the first feature that reads this column unchanged and is not for training only, or SIZE_MAX. */
size_t column_plain_feature(const struct schema *s, const char *name);

/* The column whose ids are the keys of the feature's embedding rows, or NULL. */
const char *column_of_keys(const struct schema *s, size_t feature);
/* Recovers hash_id() of an id from its embedding key, in a feature for which column_of_keys() gives a column. */
uint64_t column_id_hash(const struct schema *s, size_t feature, uint64_t key);

#endif
