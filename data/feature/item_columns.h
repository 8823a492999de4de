/* The columns that belong to an item of the retrieval task, and so are in its catalogue:
 *
 *   - the column of the item's id
 *   - those of retrieve.columns, and those of the features that item_side.of names
 *   - what is read of the side tables whose key has only such columns
 *
 * Counters, event logs and dated side tables never do. A training row would have their values as of
 * its time and a negative their last ones, so the model would learn to tell the two apart. */
#ifndef MTPS_DATA_FEATURE_ITEM_COLUMNS_H
#define MTPS_DATA_FEATURE_ITEM_COLUMNS_H

#include "common/base/mem.h"
#include "data/feature/schema_plan.h"

struct item_columns {
    size_t feature;     /* index in the schema of the feature that names an item */
    const char **names; /* [n] column names, borrowed from the schema; the item's id is first */
    int *owner;         /* [n] the index of each column's side table; negative if it is not joined */
    size_t n;
    size_t table;      /* with `catalogue: table` or `both`: the table's index in data.joins */
    bool keeps_logged; /* an item with a positive training row is in the catalogue even if the side table lacks it */
    struct arena arena;
};

/* Finds the item's columns in a schema with a retrieval task. ST_USAGE if its data lacks a column or the side table.
 * Close the result also after a failure. */
enum status item_columns_find(const struct schema *s, struct item_columns *out, struct error *err) MUST_USE;
void item_columns_close(struct item_columns *c);

/* Whether a side table describes items: its key consists of the item's columns, and it is neither dated nor an event
 * log. */
bool item_columns_join(const struct item_columns *c, const struct join_cfg *join);
/* Checks that the features with item_side[feature] read only the item's columns. ST_USAGE otherwise. */
enum status item_columns_check(const struct item_columns *c, const struct schema *s, const bool *item_side,
                               struct error *err) MUST_USE;

/* The feature that names an item. */
size_t item_feature(const struct schema *s);

#endif
