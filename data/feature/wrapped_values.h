/* Some logs *wrap* each value in a list, as converted TFRecords do: [12.7], or [] if it is missing. This module
 * decides, from the configuration alone, in which columns a list of at most one value stands for that value. Files
 * and requests both ask here, so they agree.
 *
 * A column is unwrapped where a list makes no sense: as a number, a time, the id of a feature that names it, or in a
 * comparison with a plain text. Elsewhere the list's JSON text stays.
 *
 * This happens only with `data.typed_values: unwrapped`. A model trained without that setting may have hashed the
 * brackets into its ids, or skipped rows with lists as bad, so unwrapping would change its inputs. */
#ifndef MTPS_DATA_FEATURE_WRAPPED_VALUES_H
#define MTPS_DATA_FEATURE_WRAPPED_VALUES_H

#include "common/config/settings.h"

/* Whether a list of at most one value stands for that value in this column. It parses the expressions that mention
 * the column, so callers keep the answer. */
bool wrapped_values_unwraps(const struct source_cfg *source, const char *column);

/* Whether the expression reads the column as a list, or as a text with its brackets, so that [12.7] must not be
 * unwrapped to 12.7. */
bool wrapped_values_needs_list(const struct text_cfg *expression, const char *column);

#endif
