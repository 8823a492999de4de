/* Infers the keys that a short file leaves open (common/config/load/open_keys.h) from a sample of the rows of
 * data.train. The data files' headers decide on vector features (vector_features.h in that folder). */
#ifndef MTPS_CLI_CONFIG_FROM_ROWS_H
#define MTPS_CLI_CONFIG_FROM_ROWS_H

#include "common/config/settings.h"

/* Infers the keys that a short file leaves open, in settings that were just loaded. It reads only a few rows if
 * data.decimal is the only such key. With `tells`, it logs what it has found and where it is unsure, but leaves the
 * losses of numeric labels to open_keys_tell_losses(). A missing file or column leaves the keys open, and is
 * reported by whatever reads the data next. */
enum status from_rows_settle(struct settings *s, bool tells, struct error *err) MUST_USE;

/* Infers the keys that from_rows_settle() has left open because the rows come from a command or from standard input.
 * Only the process that will read those rows calls it, and keeps their text for training. */
enum status from_rows_settle_streams(struct settings *s, bool tells, struct error *err) MUST_USE;

/* Whether the file at `path` has a column with the vectors of a feature that `s` still looks up by id in a table of
 * vectors. from_rows_settle_vectors() then makes that feature read the column as dense numbers. Both are for the
 * first file of a followed job, which may arrive after the job has started. */
bool from_rows_has_own_vectors(const struct settings *s, const char *path);
enum status from_rows_settle_vectors(struct settings *s, const char *path, struct error *err) MUST_USE;

/* Logs the settings that from_rows_settle() infers from the data for a configuration file. A command that silently
 * loads many variants of the file calls this to show them once. */
void from_rows_tell(const char *file, const char *const *sets, size_t n_sets);

/* Whether a sample of the source has a row that passes its `where`. With a task, that row must have a label other
 * than 0. Files that cannot be read, or lack a column, have none. */
bool from_rows_has_any(const struct settings *s, const struct source_cfg *source, const struct task_cfg *task);

#endif
