/* The rows of record batches as the fields of the wanted columns.
 *
 * A member of a struct is the column "outer.inner". So is the value of a map's key "inner",
 * unless a feature reads the map as ids with weights. A wanted column that a batch lacks is
 * missing. Values stay typed where raw_wanted.uses allows it (data/feature/field.h). */
#ifndef MTPS_DATA_RAW_PARQUET_ARROW_ROWS_H
#define MTPS_DATA_RAW_PARQUET_ARROW_ROWS_H

#include "data/raw/parquet/arrow_batch.h"
#include "data/raw/raw_reader.h"

struct arrow_rows;
enum status arrow_rows_create(const struct raw_wanted *want, struct arrow_rows **out, struct error *err) MUST_USE;
void arrow_rows_destroy(struct arrow_rows *r);

/* Finds the wanted columns in a batch, which is borrowed. ST_DATA if one occurs twice or
 * has a type that is not supported. */
enum status arrow_rows_bind(struct arrow_rows *r, const struct arrow_batch *batch, struct error *err) MUST_USE;
/* Lists the wanted columns that the bound batch lacks and that cannot be a map's keys, and returns their number.
 * `out` has room for all wanted columns. */
size_t arrow_rows_absent(const struct arrow_rows *r, const char **out);
/* Reads a row of the batch of arrow_rows_bind(). The fields are valid until the next call. For a bad row they are
 * NULL, and *fault says why. */
enum status arrow_rows_get(struct arrow_rows *r, size_t row, const struct raw_field **fields, struct raw_fault *fault,
                           struct error *err) MUST_USE;
/* Gives wanted column i of the row just read as an exact value (exact_value.h), which is valid until the next call.
 * Its `s` is NULL for a null, and for a number or a string that the field's text spells exactly. */
struct text arrow_rows_exact(struct arrow_rows *r, size_t row, size_t i);

/* Adds the names of a batch's columns, including the keys of its maps. */
enum status arrow_rows_names(struct arrow_rows *r, const struct arrow_batch *batch, struct raw_names *out,
                             struct error *err) MUST_USE;

#endif
