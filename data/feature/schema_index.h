/* Finds the columns and features of a schema by name in constant time, so that work on a
 * schema grows linearly with its columns. Searching is thread-safe once the schema is built. */
#ifndef MTPS_FEATURE_SCHEMA_INDEX_H
#define MTPS_FEATURE_SCHEMA_INDEX_H

#include "common/base/containers/sets.h"
#include "data/feature/schema_plan.h"

/* A map from names to the first index that was added under each. */
struct name_index {
    struct text_set names;
    size_t *first; /* [names.n] */
    size_t capacity;
};

struct schema_index {
    struct name_index known;    /* into schema_plan.known */
    struct name_index columns;  /* into schema_plan.columns */
    struct name_index features; /* into schema.features */
    struct name_index tables;   /* into settings.tables, without the defaults */
};

enum status name_index_add(struct name_index *x, const char *name, size_t index,
                           struct error *err) MUST_USE;
/* SIZE_MAX if the name was never added. */
size_t name_index_find(const struct name_index *x, const char *name);
void name_index_close(struct name_index *x);

void schema_index_close(struct schema_index *x);

#endif
