/* The accepted rows of one raw file, in order, from any row on. Threads parse some ranges
 * ahead, and memory does not grow with the file. The rows do not depend on the threads. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_FILE_ROWS_H
#define MTPS_DATA_PREPARED_FOLLOW_FILE_ROWS_H

#include <stdatomic.h>

#include "data/prepared/identity/log_file.h"
#include "data/prepared/rows/parser.h"

/* Buffers of parsed pages, which serve one file after another. A zeroed one is empty. */
struct file_rows_memory {
    struct buffer *pages;
    size_t n, capacity;
};
void file_rows_memory_close(struct file_rows_memory *m);

/* Which rows of which file to read. Everything that this points to is borrowed. */
struct file_rows_spec {
    struct parsers *parsers;
    const struct layout *layout;
    const struct source_cfg *source; /* a source that has just the file to read */
    struct file_rows_memory *memory;
    struct file_position from;
    /* Rows that begin after so many bytes are left out. Only plain text can be cut off there;
     * any other file that is longer is ST_NOINPUT. */
    uint64_t bytes;
    size_t threads;
    const _Atomic bool *cancelled; /* once it is set, calls give ST_STOPPED */
};

struct file_rows;
enum status file_rows_open(const struct file_rows_spec *spec, struct file_rows **out, struct error *err) MUST_USE;
void file_rows_close(struct file_rows *r);

/* Rows [first, end) of a page. */
struct page_rows {
    const struct page *page; /* NULL at the end of the file */
    size_t first, end;
};
/* Gives the file's next rows, up to `most`, valid until the next call. With `most` 0 it only finds out whether the
 * file has ended. When it begins a page of rows, it adds that page's parse counts to `report`. */
enum status file_rows_next(struct file_rows *r, uint64_t most, struct parse_report *report, struct page_rows *out,
                           struct error *err) MUST_USE;
struct file_position file_rows_position(const struct file_rows *r);

#endif
