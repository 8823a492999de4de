/* The files of one model's log of lists, in a folder or at an address:
 *
 *   PLACE/MODEL/2026-01-05/21-10/211007-WRITER-NUMBER.jsonl
 *
 * A folder holds ten minutes, because a followed job finds new objects quickly only in a small
 * folder. WRITER is random, so any number of servers can share a place. A local file is written in
 * the hidden folder MODEL/.writing, where no reader looks. One thread at a time uses the struct. */
#ifndef MTPS_SERVE_HTTP_LIST_LOG_LIST_FILES_H
#define MTPS_SERVE_HTTP_LIST_LOG_LIST_FILES_H

#include <limits.h>
#include <stdint.h>

#include "common/base/status.h"
#include "common/base/text/text.h"

/* The writer of one model's files. The caller sets the first three members, and zeroes the others. */
struct list_files {
    const char *place;
    char model[NAME_MAX + 1];
    uint64_t writer;
    uint64_t n_named;
    char path[PATH_MAX]; /* the path of the current file */
    double swept;        /* the clock_seconds() when abandoned temporary files were last removed; 0: never */
};

/* Checks the log's folder or address as far as a server can when it starts, and creates a local folder. A full disk
 * or a store that is down is no error here, since the server must start all the same. */
enum status list_files_check(const char *place, struct error *err) MUST_USE;

/* Gives the next file its name, from a time in Unix seconds. */
void list_files_begin(struct list_files *f, double time);
/* Makes the current file appear, whole or not at all. After a failure at an address, it may be there
 * all the same. So write the same text again, which then replaces it and doubles no row. */
enum status list_files_write(struct list_files *f, struct text text, struct error *err) MUST_USE;

#endif
