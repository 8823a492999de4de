/* Whether features and tasks of two schemas read the same values. Each function returns
 * the configuration key that differs, or NULL. Keys that only describe the files, such as
 * their names, format and filters, are no difference. */
#ifndef MTPS_DATA_FEATURE_SCHEMA_COMPARE_H
#define MTPS_DATA_FEATURE_SCHEMA_COMPARE_H

#include "data/feature/schema.h"

/* Compares where feature i of a and feature j of b get their raw values: the column,
 * expression or cross, and the counters, joins and exploded lists behind these. */
const char *schema_other_source(const struct schema *a, size_t i, const struct schema *b, size_t j);

/* Compares what task i of a and task j of b predict: `label` and `duration`. */
const char *schema_other_label(const struct schema *a, size_t i, const struct schema *b, size_t j);

/* Compares which examples task i of a and task j of b learn from: `present` and `row_weight`. */
const char *schema_other_examples(const struct schema *a, size_t i, const struct schema *b, size_t j);

/* Returns a setting of how texts become values that differs between the schemas, or NULL. Whether the difference
 * matters depends on the texts. */
const char *schema_other_reading(const struct schema *a, const struct schema *b);

/* Compares the `missing` lists of two features. */
bool schema_same_missing(const struct feature_cfg *a, const struct feature_cfg *b);

/* Whether two expressions have the same text. Spaces count only between quotes. Either text may be NULL. */
bool schema_same_expression(const char *a, const char *b);
/* Whether the `items` settings a and b of a side table both define `column`, but compute it from different list
 * columns. */
bool schema_other_items(const struct items_cfg *a, const struct items_cfg *b, const char *column);

#endif
