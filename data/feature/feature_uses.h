/* Typed values. A reader of typed columns, such as Parquet, can skip the text of a value
 * if it knows that nothing but the functions of feature.h will look at it. The results
 * are the same as for the text. */
#ifndef MTPS_DATA_FEATURE_FEATURE_USES_H
#define MTPS_DATA_FEATURE_FEATURE_USES_H

#include "data/feature/expr/expr.h"
#include "data/feature/schema.h"

/* The form in which all users of a column accept it. Text is always accepted. */
enum column_use {
    COLUMN_TEXT,
    COLUMN_FLOAT,  /* a number that is only rounded to float32 */
    COLUMN_NUMBER, /* a number that an expression reads exactly */
    COLUMN_KEY,    /* a single id that is hashed */
    COLUMN_VECTOR,
    COLUMN_KEYS, /* the list of a counter, whose ids are hashed */
    COLUMN_ITEMS /* the ids of a list without weights, under data.values: normalized */
};

/* The member that is set depends on the column's use. */
struct raw_typed {
    struct value number;      /* finite */
    const float *vector;      /* [n]; finite, or NaN for a missing element */
    const struct text *items; /* [n]; trimmed, and none is missing */
    const uint64_t *keys;     /* [n] hash_id() of each; `items` is then NULL */
    size_t n;
    uint64_t key; /* from feature_uses_key() */
};

/* Sets uses[i] for each column of the schema. */
void feature_uses(const struct schema *s, enum column_use *uses);
/* The use of a column that has both of these users. */
enum column_use feature_uses_merge(enum column_use a, enum column_use b);
/* The key of a COLUMN_KEY value with this text, which is not missing. It is 0 if the features
 * must see the text after all, to warn about it. */
uint64_t feature_uses_key(const struct values_cfg *values, struct text t);

#endif
