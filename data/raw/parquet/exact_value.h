/* An *exact value* is a text that holds a value of a Parquet file as it is stored there, before any normalising or
 * marker of missing values. It carries a column of --keep to a Parquet output, where kept_values.py restores it.
 *
 *   exact value   EXACT_VALUE_MARK and a body
 *   item          nothing for a null, or else = and a body
 *   body          of a list: each item after the bytes 0xFF and 'A' + the list's depth
 *                 of a map or a struct: that of a list in which keys and values alternate
 *                 of bytes or a string: these, with 0xFE after each 0xFF
 *                 of a date: days since 1970; of another time: seconds; of a number or a boolean: its text
 *
 * Bodies do not depend on a type's width or unit, in which the files of a source may differ. The exact value of a time
 * or a list ends with 0xFF, 0x03 and its usual text, which is written if the files have no common type. */
#ifndef MTPS_DATA_RAW_PARQUET_EXACT_VALUE_H
#define MTPS_DATA_RAW_PARQUET_EXACT_VALUE_H

#include "common/base/containers/buffer.h"
#include "data/raw/parquet/arrow_batch.h"

#define EXACT_VALUE_MARK "\xFF\x01="

static inline bool exact_value_is(struct text t)
{
    return t.n >= strlen(EXACT_VALUE_MARK) && !memcmp(t.s, EXACT_VALUE_MARK, strlen(EXACT_VALUE_MARK));
}

/* Appends the exact value of v, which is not null. `text` is how mtps reads it, or is empty. */
void exact_value_put(struct arrow_value v, struct text text, struct buffer *out);

#endif
