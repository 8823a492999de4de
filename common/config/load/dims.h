/* The embedding widths (`dim`) that a hot start takes from vectors imported with `mtps ckpt import`. The user's file
 * does not have those widths, so later commands take them from the run's stored configuration. */
#ifndef MTPS_CONFIG_LOAD_DIMS_H
#define MTPS_CONFIG_LOAD_DIMS_H

#include "common/config/settings.h"

struct table_dim {
    const char *table;
    size_t dim;
};

/* Whether a hot start may adopt the widths of imported vectors as its tables' dims. It may if the settings were
 * loaded from a file that does not set hot_start.resize. */
bool dims_may_follow_source(const struct settings *s);
/* Whether the configuration file gives this very table a dim, itself or through one of its features. */
bool dims_is_written(const struct settings *s, const char *table);
/* Reloads the settings as if the configuration file gave these embedding tables these dims. */
enum status dims_write(struct settings *s, const struct table_dim *dims, size_t n, struct error *err) MUST_USE;

/* ---- inside common/config ---- */

struct node;
/* A hot start may have taken the embedding widths (`dim`) of imported vectors, which the user's file does not state.
 * This restores them when the run is opened again: each table without a dim in `root`, the user's parsed
 * configuration, gets the dim from `earlier`, the run's stored one. It does nothing if the run was no hot start. */
enum status dims_keep(struct arena *a, struct node *root, const struct node *earlier, struct error *err) MUST_USE;

#endif
