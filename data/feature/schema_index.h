/* Finds the columns and features of a schema by name in constant time, so that work on a
 * schema grows linearly with its columns. Searching is thread-safe once the schema is built. */
#ifndef MTPS_FEATURE_SCHEMA_INDEX_H
#define MTPS_FEATURE_SCHEMA_INDEX_H

#include "common/base/containers/name_index.h"
#include "data/feature/schema_plan.h"

struct schema_index {
    struct name_index known;    /* finds a name in schema_plan.known */
    struct name_index columns;  /* finds a name in schema_plan.columns */
    struct name_index features; /* finds a name in schema.features */
    struct name_index tables;   /* finds a name in settings.tables, without the defaults */
};

#endif
