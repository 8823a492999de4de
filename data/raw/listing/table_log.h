/* The files that count in a table, according to its log. Two formats are parsed: the JSON
 * commits of Delta Lake, and the batches of Spark's streaming file sink. This opens no file. */
#ifndef MTPS_DATA_RAW_LISTING_TABLE_LOG_H
#define MTPS_DATA_RAW_LISTING_TABLE_LOG_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/containers/sets.h"
#include "common/base/status.h"

/* The files that a table's log has added and removed so far. A zeroed struct is an empty log. */
struct table_log {
    struct text_set paths; /* of all files that were ever added, relative to the table's folder */
    bool *live;            /* [paths.n] the file is still part of the table */
    size_t capacity;
    /* Why the table's current files, read as they are, do not give its rows; else NULL. */
    const char *unusable;
};
void table_log_close(struct table_log *log);

/* Applies one commit of Delta Lake: n bytes followed by a zero, which are overwritten. ST_DATA if it is not valid. */
enum status table_log_apply_delta(struct table_log *log, char *commit, size_t n, struct error *err) MUST_USE;
/* Applies one batch of Spark's sink, with the rules of table_log_apply_delta(). `root` is the absolute path that the
 * sink's folder has now. */
enum status table_log_apply_spark(struct table_log *log, const char *root, char *batch, size_t n,
                                  struct error *err) MUST_USE;

#endif
