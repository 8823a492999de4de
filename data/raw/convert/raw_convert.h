/* Input that must be converted to text before it can be read: a command's output,
 * lists that become rows, and standard input. Each is converted
 * completely, once per process, before its first line is used. After that it is an
 * ordinary file that several threads may read repeatedly.
 *
 * The text of a file is cached in data.cache for as long as the file, the command and
 * the files that it names are unchanged. Standard input, and a command
 * without {file}, go to a temporary file that disappears with the process.
 *
 * The output of a failed command is discarded. Thread-safe. */
#ifndef MTPS_DATA_RAW_CONVERT_RAW_CONVERT_H
#define MTPS_DATA_RAW_CONVERT_RAW_CONVERT_H

#include <stdbool.h>

#include "common/config/settings.h"
#include "data/raw/io/source_hash.h"

struct raw_converted {
    const char *path; /* the converted text, compressed; valid until the process ends */
    uint64_t bytes;   /* the size of the uncompressed text */
    struct source_hash hash;
};

/* The format of a source's text after conversion: the configured one, unless the files
 * are Parquet or stored data frames. The first bytes of the first non-empty file decide,
 * not its name. */
struct raw_form {
    struct source_cfg source;
    const struct source_cfg *rows; /* the source before conversion; borrowed */
    const char *first;             /* the file whose first bytes decided the format */
    bool parquet;
};
enum status raw_convert_form(const struct source_cfg *source, const char *const *files, size_t n, struct raw_form *out,
                             struct error *err) MUST_USE;
/* ST_DATA if the file makes the source a mix of Parquet and text files. */
enum status raw_convert_check(const struct raw_form *form, const char *file, struct error *err) MUST_USE;

/* Converts the file unless that is already done. *out is NULL if it needs no
 * conversion. It includes raw_convert_check(). */
enum status raw_convert_find(const struct raw_form *form, const char *file, const struct raw_converted **out,
                             struct error *err) MUST_USE;
/* Gives the path to open in order to read `file`. If the file needs converting, as by data.command, this converts it
 * and gives the path of the result. */
enum status raw_convert_path(const struct raw_form *form, const char *file, const char **path,
                             struct error *err) MUST_USE;
/* Whether data.cache has the file's text, so that reading the file runs no command. */
bool raw_convert_is_cached(const struct source_cfg *source, const char *file);

/* A reference that keeps a file's converted text available, for a process that reads ever new files. The text is
 * forgotten when the last reference to the file is released. A zeroed one is released. */
struct raw_convert_hold {
    struct raw_convert_hold *next;
    uint64_t file;
    bool is_held;
};
void raw_convert_hold(struct raw_convert_hold *h, const char *file);
void raw_convert_release(struct raw_convert_hold *h);

/* Returns the size of the converted file if there is one yet, else of the file itself. */
uint64_t raw_convert_bytes(const struct source_cfg *source, const char *file);

#endif
