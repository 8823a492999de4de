/* The file of a segment, which holds the parsed rows of one range of a raw file: its pages of rows, their index, the
 * report from parsing and a footer. Every part has a checksum. A segment is named after everything that it is made
 * from, so it is written once and never changed. The same bytes may also be kept in memory. */
#ifndef MTPS_DATA_PREPARED_CACHE_SEGMENT_H
#define MTPS_DATA_PREPARED_CACHE_SEGMENT_H

#include "common/base/os/atomic_file.h"
#include "data/prepared/cache/shared_vectors.h"
#include "data/prepared/rows/page.h"

#define SEGMENT_SUFFIX ".segment"
/* The version of the format of segments, the cache files of parsed rows. Raise it when the same input gives other
 * bytes. It is part of every segment's name. */
enum { SEGMENT_VERSION = 1 };
/* The version of the rules for parsing rows. Raise it when the same raw rows give other values or warnings. It
 * invalidates only the cache, and not the passes that a followed job has stored. */
enum { SEGMENT_EXPRESSIONS = 3 };

/* ---- writing ---- */

struct segment_writer {
    struct atomic_file file;
    bool has_file;
    struct buffer bytes; /* the bytes not written yet; without a file, the whole segment */
    struct buffer index;
    uint64_t size, rows, skipped;
    struct shared_vectors vectors;
};

/* Begins a segment in `folder`, or in memory if that is NULL. Close the writer also after a failure. */
enum status segment_writer_open(const char *folder, struct segment_writer *out, struct error *err) MUST_USE;
enum status segment_writer_add(struct segment_writer *w, const struct page *p, struct error *err) MUST_USE;
/* Ends the segment with the report from parsing its rows. A segment in a file is then renamed to `path`. */
enum status segment_writer_finish(struct segment_writer *w, const struct buffer *report, const char *path,
                                  struct error *err) MUST_USE;
/* For an unfinished segment in memory, these return the number of its pages of rows, and page i. */
size_t segment_writer_n_pages(const struct segment_writer *w);
struct text segment_writer_page(const struct segment_writer *w, size_t i);
/* Drops all that was written after the first n pages of a segment in memory. */
void segment_writer_truncate(struct segment_writer *w, size_t n);
/* Closes the writer, and removes its file if that is unfinished. */
void segment_writer_close(struct segment_writer *w);

/* ---- reading ---- */

/* An entry of a segment's index, which has one for each page of rows, and one for the end of the pages. */
struct page_entry {
    uint64_t offset, checksum;
    uint64_t first_row, first_skipped; /* the page's first accepted and first bad row, within the segment */
};

/* Reads the pages of a segment. A zeroed reader is closed. Opening one again keeps its buffers. */
struct segment_reader {
    char path[PATH_MAX];
    bool has_file;
    int fd;
    struct text memory;
    uint64_t size;
    const struct page_entry *index; /* [n_pages + 1] */
    size_t n_pages;
    struct text report;
    struct buffer tail, page;
    struct shared_vectors vectors;
};

/* Opens a segment and reads its index of pages and its parse report, from the file or, with path NULL, from
 * `memory`. This and segment_reader_page() give ST_NOINPUT for a missing or damaged file, and remove a damaged one
 * so that the next job makes it again. */
enum status segment_reader_open(struct segment_reader *r, const char *path, struct text memory,
                                struct error *err) MUST_USE;
/* Reads page i of the segment's parsed rows. *p points into memory that stays valid until the reader's next call. */
enum status segment_reader_page(struct segment_reader *r, size_t i, struct page *p, struct error *err) MUST_USE;
void segment_reader_close(struct segment_reader *r);

#endif
