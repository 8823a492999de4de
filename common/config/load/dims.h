/* The dims that a hot start takes from imported vectors. They are not in the file, so the run's stored configuration
 * brings them back. */
#ifndef MTPS_CONFIG_LOAD_DIMS_H
#define MTPS_CONFIG_LOAD_DIMS_H

#include "common/config/settings.h"

struct table_dim {
    const char *table;
    size_t dim;
};

/* Whether a hot start may take the tables' dims from imported vectors: the settings come from a file, which does not
 * set hot_start.resize. */
bool dims_may_follow_source(const struct settings *s);
/* Whether the configuration file gives this very table a dim, itself or through one of its features. */
bool dims_is_written(const struct settings *s, const char *table);
/* Makes the settings anew, as if the file had these dims. */
enum status dims_write(struct settings *s, const struct table_dim *dims, size_t n, struct error *err) MUST_USE;

/* ---- inside common/config ---- */

struct node;
/* Gives each table without a dim in `root` its dim in `earlier`, the stored configuration of the same run, if that
 * run was a hot start. */
enum status dims_keep(struct arena *a, struct node *root, const struct node *earlier, struct error *err) MUST_USE;

#endif
