/* Reads a side table in the form in which a bundle stores it. Every cell of a bundle is a text, so a null of JSON or
 * Parquet needs a text that all features and expressions which read its column take for missing. That is the empty
 * text, unless some `missing` setting lacks it and another text suits them all. */
#ifndef MTPS_SERVE_EXPORT_BUNDLE_CELLS_H
#define MTPS_SERVE_EXPORT_BUNDLE_CELLS_H

#include "data/feature/schema.h"
#include "data/raw/join/raw_join.h"

/* Reads a side table like raw_join_create(), but replaces each null cell by a text that all readers of its column
 * take for missing. The spec's own `missing` and `stand_ins` are ignored.
 *
 * A feature may have a `missing` setting of its own, while other readers use that of the side table.
 * is_plain[spec.n] marks the columns that have a reader of the second kind; NULL marks all. */
enum status bundle_cells_read(const struct schema *schema, struct raw_join_spec spec, const bool *is_plain,
                              struct bad_rows *bad, struct raw_join **out, struct error *err) MUST_USE;

/* Whether a column of a side table has nulls that a bundle cannot represent. A bundle stores a null as a text, which
 * must mean "missing" to every feature and expression that reads the column. If there is no such text, it stores the
 * empty one, which some feature then takes for a real value. `table` comes from bundle_cells_read(). */
bool bundle_cells_lose_nulls(const struct schema *schema, const struct raw_join_spec *spec, const bool *is_plain,
                             const struct raw_join *table, size_t column);

#endif
