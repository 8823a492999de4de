/* Tells whether two data sources read the same stream, as the training and test rows of data.holdout may.
 * raw_common_files() cannot see that, because standard input and a command's output are no files. */
#ifndef MTPS_DATA_RAW_SAME_STREAM_H
#define MTPS_DATA_RAW_SAME_STREAM_H

#include <string.h>

#include "common/config/settings.h"

/* Whether two sources of one run both read standard input, or the output of the same command. */
static inline bool raw_is_same_stream(const struct source_cfg *a, const struct source_cfg *b)
{
    if (!a->files.n || strcmp(a->files.v[0], SOURCE_STREAM) != 0) return false;
    if (!b->files.n || strcmp(b->files.v[0], SOURCE_STREAM) != 0) return false;
    if (a->command.n != b->command.n) return false;
    for (size_t i = 0; i < a->command.n; i++)
        if (strcmp(a->command.v[i], b->command.v[i]) != 0) return false;
    return true;
}

#endif
