/* Whether features and tasks of two schemas read the same values. Each function returns
 * the configuration key that differs, or NULL. Keys that only describe the files, such as
 * their names, format and filters, are no difference. */
#ifndef MTPS_DATA_FEATURE_SCHEMA_COMPARE_H
#define MTPS_DATA_FEATURE_SCHEMA_COMPARE_H

#include "data/feature/schema.h"

/* Returns the configuration key by which feature i of `a` gets its raw values from elsewhere than feature j of `b`,
 * or NULL if there is none. It compares their column, expression or cross, and the counters, joins and exploded
 * lists that those read. */
const char *schema_other_source(const struct schema *a, size_t i, const struct schema *b, size_t j);

/* Compares what task i of a and task j of b predict: `label` and `duration`. */
const char *schema_other_label(const struct schema *a, size_t i, const struct schema *b, size_t j);

/* Compares which examples task i of a and task j of b learn from: `present` and `row_weight`. */
const char *schema_other_examples(const struct schema *a, size_t i, const struct schema *b, size_t j);

/* Returns the name of a setting for parsing texts into values that differs between the two schemas, or NULL. Such a
 * difference may be harmless, since it affects only some texts. */
const char *schema_other_reading(const struct schema *a, const struct schema *b);

/* Compares the `missing` lists of two features. */
bool schema_same_missing(const struct feature_cfg *a, const struct feature_cfg *b);

/* Whether two expressions have the same text. Spaces count only between quotes. Either text may be NULL. */
bool schema_same_expression(const char *a, const char *b);
/* Whether the `items` settings a and b of a side table both define `column`, but compute it from different list
 * columns. */
bool schema_other_items(const struct items_cfg *a, const struct items_cfg *b, const char *column);

#endif
