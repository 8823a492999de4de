/* The files of the newest version of a Delta Lake table, from the JSON commits in its folder
 * _delta_log. The checkpoints of the log are not read, so all commits since version 0 must
 * still exist. */
#ifndef MTPS_DATA_RAW_FORMAT_DELTA_LOG_H
#define MTPS_DATA_RAW_FORMAT_DELTA_LOG_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/containers/sets.h"
#include "common/base/status.h"

/* A zeroed struct is an empty log. */
struct delta_log {
    struct text_set paths; /* of all files that were ever added, relative to the table */
    bool *live;            /* [paths.n] */
    size_t capacity;
    /* Why the live files, read as they are, do not give the table's rows; else NULL. */
    const char *unusable;
};
void delta_log_close(struct delta_log *log);

/* Replays the log of the table in the folder `root`. ST_DATA if a commit is not valid. */
enum status delta_log_read(const char *root, struct delta_log *log,
                           struct error *err) MUST_USE;
/* Applies one commit: n bytes of JSON Lines followed by a zero, which are overwritten. */
enum status delta_log_apply(struct delta_log *log, char *commit, size_t n,
                            struct error *err) MUST_USE;
bool delta_log_is_live(const struct delta_log *log, const char *path);

#endif
