/* Updates the paths in a checkpoint's configuration. A run's best or last checkpoint may be older than the move of
 * its files (former_paths.h). Its config.yaml has the paths that the newest resume has accepted. */
#ifndef MTPS_DATA_RAW_LISTING_PRESENT_PATHS_H
#define MTPS_DATA_RAW_LISTING_PRESENT_PATHS_H

#include <limits.h>

#include "common/config/settings.h"

/* Like settings_parse(), for the configuration of the checkpoint at `path`. Sources that have moved since get their
 * new patterns, if those still find files. Outside a run directory, nothing changes. */
enum status present_paths_parse(const char *config, const char *path, const char *const *sets, size_t n_sets,
                                struct settings **out, struct error *err) MUST_USE;

/* Turns a path into a pattern for a source, by escaping its own glob signs. */
void log_file_pattern(const char *path, char out[2 * PATH_MAX]);
/* Whether a path or a pattern depends on the current folder. It may be NULL, an address or standard input. */
bool present_paths_is_relative(const char *path);
/* A function that makes a relative path independent of the current folder, by resolving it against `folder`. `item`
 * is a source's file pattern, or word number `place` of its data.command. Returns `item` itself if it needs no
 * change, and NULL without memory. */
typedef const char *present_paths_item(struct arena *arena, const char *folder, const char *item, size_t place);
present_paths_item present_paths_pattern, present_paths_word;

/* Makes the relative data paths in a run's stored settings absolute, by resolving them against `home`, the folder in
 * which the run was started. `home` is absolute, or NULL to change nothing. Paths given with --set are left as they
 * are, and the printed configuration keeps the relative paths. */
enum status present_paths_anchor(struct settings *s, const char *home, struct error *err) MUST_USE;
/* Whether the patterns `now` are just the relative patterns `stored`, as present_paths_anchor() has resolved them. */
bool present_paths_are_anchored(const struct list_cfg *now, const struct list_cfg *stored);

#endif
