/* Finds out how the features and tasks use each column, such as for numbers or ids. A reader can then deliver its
 * values in that form instead of as text (field.h), provided that only the functions of feature.h read them. */
#ifndef MTPS_DATA_FEATURE_FEATURE_USES_H
#define MTPS_DATA_FEATURE_FEATURE_USES_H

#include "data/feature/expr/expr.h"
#include "data/feature/schema.h"

/* The form in which a reader may deliver a column's values, so that it suits all features and tasks that read them.
 * COLUMN_TEXT always does, and the others save printing and parsing. */
enum column_use {
    COLUMN_TEXT,
    COLUMN_FLOAT,  /* a number that is only rounded to float32 */
    COLUMN_NUMBER, /* a number that an expression reads exactly */
    COLUMN_KEY,    /* a single id that is hashed */
    COLUMN_VECTOR,
    COLUMN_KEYS,     /* the list of a counter, whose ids are hashed */
    COLUMN_ITEMS,    /* the ids of a list without weights, under data.values: normalized */
    COLUMN_WEIGHTED, /* as COLUMN_ITEMS, but with weights */
    COLUMN_VALUE     /* a single value that is read in another way, or in several */
};

/* Sets uses[i] for each column of the schema. */
void feature_uses(const struct schema *s, enum column_use *uses);
/* Returns the use of a column that one reader uses as `a` and another as `b`. */
enum column_use feature_uses_merge(enum column_use a, enum column_use b);

#endif
