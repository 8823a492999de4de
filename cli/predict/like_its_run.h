/* Scores data files with a bundle in the way that its training run would.
 *
 * A bundle with the default export options contains side tables and counter states, which are meant for live
 * requests. Files are instead joined with the side tables' present files. And a comparison of two bundles recomputes
 * the counters if the stored states already include its rows, since a row would otherwise see its own label. */
#ifndef MTPS_CLI_PREDICT_LIKE_ITS_RUN_H
#define MTPS_CLI_PREDICT_LIKE_ITS_RUN_H

#include "serve/infer/loaded.h"

/* Logs have some late rows, so this share of a new file's rows may lie in the period that a bundle's counters
 * already cover. */
static const double MOST_COVERED = 0.1;

/* Resolves the relative paths in a bundle's settings, such as those of side tables, against the folder in which its
 * training run began. If that folder is not found, they stay relative to the current one. */
enum status like_its_run_anchor(const struct mtps_model *m, struct settings *s, struct error *err) MUST_USE;

/* Sets *joins_files if side tables should be read from their files where those exist, instead of from the bundle's
 * copy. That is so if the bundle names its run's folder. Fails if files that --set names for a side table are
 * missing. */
enum status like_its_run_joins_files(const struct mtps_model *m, const struct settings *s, bool *joins_files,
                                     struct error *err) MUST_USE;

/* Whether the bundle asks that a row's counters be recomputed from the files if its stored counter states already
 * include that row's period. The stored values would leak the row's own label. */
bool like_its_run_recounts(const struct mtps_model *m);

#endif
