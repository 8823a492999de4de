/* Finds the columns and features of a schema by name in constant time, so that work on a
 * schema grows linearly with its columns. Searching is thread-safe once the schema is built. */
#ifndef MTPS_FEATURE_SCHEMA_INDEX_H
#define MTPS_FEATURE_SCHEMA_INDEX_H

#include "common/base/containers/name_index.h"
#include "data/feature/schema_plan.h"

struct schema_index {
    struct name_index known;    /* into schema_plan.known */
    struct name_index columns;  /* into schema_plan.columns */
    struct name_index features; /* into schema.features */
    struct name_index tables;   /* into settings.tables, without the defaults */
};

#endif
