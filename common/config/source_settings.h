/* Leads from any source, even a side table or a followed file, to the configuration that names it. */
#ifndef MTPS_COMMON_CONFIG_SOURCE_SETTINGS_H
#define MTPS_COMMON_CONFIG_SOURCE_SETTINGS_H

#include "common/config/settings.h"

/* NULL for a source that no configuration has, such as one that `init` drafts. A copy of a
 * configured source must keep its `values`, or else drop its `key`. */
const struct settings *source_settings(const struct source_cfg *source);

/* A source that `init` drafts may have `settings` without a tree. Their data.train.columns stand for
 * the names in the future draft, and data.train.delimiter is NULL if it stays open. NULL for others. */
const struct settings *source_draft(const struct source_cfg *source);

/* Whether a configuration or draft leaves the delimiter of its source open. `format: csv` does,
 * because it is the default, which every stored configuration spells out. */
bool source_delimiter_is_open(const struct source_cfg *source);

/* Whether data.typed_values is `unwrapped` (data/feature/wrapped_values.h). */
bool source_values_are_unwrapped(const struct settings *s);

#endif
