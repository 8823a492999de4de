/* Reads and writes the logs of a run directory, which hold one JSON object a line: metrics.jsonl and
 * attempts.jsonl. A job may be appending meanwhile, or may have been killed within a line,
 * so lines that are not complete JSON objects are skipped. */
#ifndef MTPS_STORE_RUN_LOG_H
#define MTPS_STORE_RUN_LOG_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/base/os/append_file.h"
#include "common/base/text/text.h"
#include "common/store/run_dir.h"

/* One line of a log, valid during one call of visit(); json_incref() keeps the object. */
struct run_log_line {
    json_t *json;
    const char *kind; /* its member "kind" ("train", "valid", "eval"), or "" */
    struct text text; /* as written, with its line end; a 0 follows */
};

/* Calls visit() for each line, in the order of the file. With tail_bytes above 0 only that
 * many bytes at its end are read. False when there is no such file. */
bool run_log_read(const char *run_dir, const char *name, size_t tail_bytes,
                  void (*visit)(void *arg, const struct run_log_line *line), void *arg);

/* Appends doc as one whole line, or nothing. flags: of json_dumps(). False sets errno. */
bool run_log_add(struct append_file *log, const json_t *doc, size_t flags);

#endif
