/* An exported version that knows erased ids is *withdrawn* by a file in its folder. It keeps its files and its number,
 * and can be opened by its own path, but whoever chooses among a folder's versions passes over it. */
#ifndef MTPS_SERVE_INFER_WITHDRAWN_H
#define MTPS_SERVE_INFER_WITHDRAWN_H

#include <inttypes.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/stat.h>

#include "common/base/os/shared_file.h"

/* The format of that file's path within the folder of versions, for the version's number. */
#define WITHDRAWN_PATH "%" PRIu64 "/WITHDRAWN"

static inline bool withdrawn_is(const char *dir, uint64_t version)
{
    char path[PATH_MAX];
    struct stat s;
    return snprintf(path, sizeof path, "%s/" WITHDRAWN_PATH, dir, version) < PATH_MAX && !shared_file_stat(path, &s);
}

#endif
