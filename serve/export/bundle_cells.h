/* Reads a side table as a bundle stores it. A bundle's cell is always a text, and the library decides
 * which texts are missing. So a cell that has no text, such as a null of JSON or Parquet, gets one
 * that all its readers take for missing. That is the empty text, unless some `missing` lacks it and
 * there is another. */
#ifndef MTPS_SERVE_EXPORT_BUNDLE_CELLS_H
#define MTPS_SERVE_EXPORT_BUNDLE_CELLS_H

#include "data/feature/schema.h"
#include "data/raw/join/raw_join.h"

/* Reads a side table like raw_join_create(), but replaces each null cell by a text that all its readers take for
 * missing. The spec's own `missing` and `stand_ins` are ignored. A column is read with a feature's `missing`
 * setting, with the side table's, or both; is_plain[spec.n] marks those for which the side table's is used. NULL
 * marks all. */
enum status bundle_cells_read(const struct schema *schema, struct raw_join_spec spec, const bool *is_plain,
                              struct bad_rows *bad, struct raw_join **out, struct error *err) MUST_USE;

/* Whether a bundle loses the nulls in a column of a table from bundle_cells_read(), because no text counts as
 * missing for all features and expressions that read it. The bundle then has the empty text there, which some
 * feature takes for a value. */
bool bundle_cells_lose_nulls(const struct schema *schema, const struct raw_join_spec *spec, const bool *is_plain,
                             const struct raw_join *table, size_t column);

#endif
