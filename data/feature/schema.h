/* What a configuration and the columns of the rows say together: the features with their
 * places in a batch, the tables, every expression parsed once. Training and scoring build
 * the same schema from the same texts. */
#ifndef MTPS_FEATURE_SCHEMA_H
#define MTPS_FEATURE_SCHEMA_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"
#include "common/config/settings.h"
#include "common/base/text/text.h"

/* Values of one column on one row. n = 0: missing. csv has n <= 1. */
struct raw_field {
    const struct text *v;
    size_t n;
    /* A number or a list that has stayed typed (field.h), or NULL. If it is set, n is 1 and the text is
     * empty. A counter's list or fraction may have both (data/counters/arithmetic/cell.h). */
    const struct datum *typed;
};
/* Its first value, or a text whose s is NULL. */
static inline struct text raw_field_first(const struct raw_field *f)
{
    return f->n ? f->v[0] : (struct text){NULL, 0};
}

/* Columns that rows have. owner[i]: -1 the main rows, else the join that brings it, or
 * COLUMN_OF_PATH or COLUMN_OF_COUNTER. Arrays and strings are one block: mem_free(*names). */
enum {
    /* Of the main rows, but not in the first file: from their folders' names, or a task's column
     * that only other files have. No pattern takes it. */
    COLUMN_OF_PATH = -2,
    COLUMN_OF_COUNTER = -3 /* of the main rows, made of those before (data.counters) */
};
struct raw_columns {
    const char **names;
    int *owner;
    size_t n;
    /* For the message that a column is missing; empty when there is nothing to say. */
    char found[512]; /* "log.csv has the columns a, b, c" */
    char cause[256]; /* "the file seems to be separated by ;: ..." */
};

/* A column is missing: adds to the message what raw_columns knows. Gives ST_USAGE. */
enum status raw_columns_tell(const char *found, const char *cause, struct error *err);

struct schema_feature {
    const char *name;
    const struct feature_cfg *cfg; /* of the entry it came from */
    enum feature_kind kind;
    size_t place; /* among id features, one_hot features; dense: first column */
    size_t width; /* id: table dim; dense: width; one_hot: 0 until fitted */
    size_t table; /* id: index into tables */
    bool multi;
    bool weighted; /* items of the list have weights */
    enum pool pool;
    size_t target; /* POOL_ATTENTION: the feature that the list is pooled against */
};

struct schema {
    struct schema_feature *features;              /* config order */
    size_t n_features, n_ids, n_one_hot, n_dense; /* n_dense counts columns */
    const struct table_cfg **tables;              /* [n_tables], sorted by name */
    const char **table_names;
    size_t n_tables;
    const struct settings *settings; /* borrowed */
    struct arena *arena;
    struct schema_plan *plan; /* data/feature/schema_plan.h */
};

/* Expands globs, resolves columns, parses every expression once (errors point
 * into the configuration), checks crosses, tables and label columns. columns:
 * what raw_columns_read() found; when labels_optional, label columns may be absent
 * (predict --data). */
enum status schema_build(const struct settings *s, const struct raw_columns *columns,
                         bool labels_optional, struct schema **out,
                         struct error *err) MUST_USE;
/* Rows that are only scored (labels_optional) have no features for training only. Neither have
 * the rows of this schema, which are evaluated; they may also lack a column of `row_weight`. */
enum status schema_build_evaluation(const struct settings *s,
                                    const struct raw_columns *columns, struct schema **out,
                                    struct error *err) MUST_USE;
/* As schema_build(), but without features: for labels, durations and the group of rows that something
 * else scores. When labels_optional, durations may be absent, too: their labels are then. */
enum status schema_build_tasks(const struct settings *s,
                               const struct raw_columns *columns, bool labels_optional,
                               struct schema **out, struct error *err) MUST_USE;
void schema_destroy(struct schema *s);
/* The columns that it was built with; valid as long as the schema. */
struct raw_columns schema_columns(const struct schema *s);

#endif
