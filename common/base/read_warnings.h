/* Warnings that arise while input files are read.
 *
 * A file has many readers, so a process logs each warning once. A run that finds its rows in the cache
 * reads no file. So whoever fills a cache collects the warnings instead, stores them with the rows, and
 * logs them in every run (data/prepared/cache/stored_warnings.h). */
#ifndef MTPS_BASE_READ_WARNINGS_H
#define MTPS_BASE_READ_WARNINGS_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/compiler.h"

/* Placeholders that the printf format of a warning may contain for the file's path and for the number of
 * occurrences. They are replaced only when the warning is logged, because until then files may move and the number
 * may grow. */
#define WARNED_PATH "\001"
#define WARNED_COUNT "\002"
/* Begins the format of a warning that counts rows, and is needless if they are few (read_warnings_are_many()). */
#define WARNED_IF_MANY "\003"

/* Whether n is over 1 % of n_rows. */
static inline bool read_warnings_are_many(uint64_t n, uint64_t n_rows)
{
    return n > n_rows / 100;
}

/* Describes a warning about input files. Every field may be 0. Warnings with the same format and subject become one
 * line, which has the first of their paths in alphabetical order and the sum of their counts. */
struct read_warning {
    const char *subject; /* what the warning is about, such as a column's name */
    const char *path;    /* the file, or the first entry of a `files` key */
    uint64_t count;
    const char *topic; /* the topic of the log line; "data" by default */
};

/* Adds the warning to those that this thread collects (read_warnings_collect()). If it collects none, the warning is
 * logged, unless that was done before. */
void read_warn(struct read_warning w, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* ---- collecting ---- */

struct collected_warning {
    uint64_t key; /* the hash of the format and the subject */
    uint64_t count;
    char topic[16], text[1024], path[PATH_MAX];
};

/* A collection of warnings. A zeroed one is empty. One thread uses it at a time. */
struct read_warnings {
    struct collected_warning *v;
    size_t n, capacity;
    bool failed;     /* a warning was lost for lack of memory */
    uint64_t n_rows; /* the rows that were read; while it is 0, no warning with WARNED_IF_MANY is logged */
    /* A callback that returns true for a file whose warnings are to be dropped, or NULL. Any thread may call it. */
    bool (*ignores)(const void *arg, const char *path);
    const void *arg;
};

/* Makes `to`, which may be NULL, the collection of this thread, and returns the earlier one.
 * It also gets the warnings of the loops that this thread runs with parallel_for(). */
struct read_warnings *read_warnings_collect(struct read_warnings *to);
/* Returns where this thread collects its warnings, or NULL. */
struct read_warnings *read_warnings_current(void);

void read_warnings_add(struct read_warnings *to, const struct collected_warning *w);
void read_warnings_merge(struct read_warnings *to, const struct read_warnings *from);
/* Returns the warning with this key, or NULL. */
struct collected_warning *read_warnings_find(const struct read_warnings *all, uint64_t key);
/* Logs the warnings that this process has not logged yet. A warning whose count has changed is logged again. */
void read_warnings_log(const struct read_warnings *all);
/* Leaves the collection empty. */
void read_warnings_close(struct read_warnings *all);

#endif
