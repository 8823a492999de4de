/* The paths that files had before they moved. A data set's digest includes its paths, so a run recognises its
 * moved files by computing the digest under these (cli/job/own_files.h).
 *
 * A checkpoint may have only the patterns of its sources, and the old files may be gone. A former path is then a guess
 * from the two lists of patterns. A wrong one gives another digest, and so cannot do harm. */
#ifndef MTPS_DATA_RAW_LISTING_FORMER_PATHS_H
#define MTPS_DATA_RAW_LISTING_FORMER_PATHS_H

#include <limits.h>

#include "common/base/containers/sets.h"
#include "common/config/settings.h"

/* Guesses the path that a file had before it moved. The patterns `now` have found it at `path`, and the patterns
 * `then` found it before. */
void former_path_guess(const struct list_cfg *then, const struct list_cfg *now, const char *path, char out[PATH_MAX]);

bool former_patterns_are_same(const struct list_cfg *a, const struct list_cfg *b);
/* Whether two lists of file patterns name the same places, even if their paths are spelt differently (same_place.h). */
bool former_patterns_name_same(const struct list_cfg *a, const struct list_cfg *b);
/* Whether the patterns differ at most in the folders in which they begin. */
bool former_patterns_are_alike(const struct list_cfg *then, const struct list_cfg *now);

/* A map from the present paths of moved files to their former ones. A zeroed one is empty. */
struct former_paths {
    struct key_set moved; /* hashes of a source's key and a present path */
    const char **v;       /* the former paths, by their numbers in `moved` */
    size_t capacity;
};

/* Records that a file has moved from `former`, which is borrowed, to `path`. */
enum status former_paths_add(struct former_paths *p, const struct source_cfg *source, const char *path,
                             const char *former, struct error *err) MUST_USE;
void former_paths_close(struct former_paths *p);

/* Returns the path that a file had before it moved, or `path` itself if it has not moved, or if `p` is NULL. */
const char *former_path(const struct former_paths *p, const struct source_cfg *source, const char *path);

#endif
