/* Finds where the rows of a text file begin: after its header, and after any offset.
 *
 * Two neighbouring ranges must agree on their boundary without reading each other, so it
 * depends only on the header and on the bytes near the offset. In most formats it is the
 * next line start. In csv and tsv that line may begin inside a quoted cell. The text is
 * then parsed under both assumptions until they arrive at the start of the same record,
 * which is right whichever is true. If they never do, the one with fewer bad rows wins.
 *
 * A wrong boundary never goes unnoticed: the last record of the range before it then ends
 * elsewhere (`cut` in raw_range.h). */
#ifndef MTPS_DATA_RAW_FORMAT_RAW_BOUNDARY_H
#define MTPS_DATA_RAW_FORMAT_RAW_BOUNDARY_H

#include "data/raw/raw_range.h"
#include "data/raw/raw_reader.h"

/* Opens one of the source's text files for reading by lines. Normally a file that looks like UTF-8 is read as UTF-8,
 * whatever encoding is configured. A model that matches values by their exact spelling (values_cfg.matches_spelling)
 * always gets the configured encoding, because it may have learnt its ids from UTF-8 that was misread as Latin-1. */
enum status raw_boundary_open(const struct source_cfg *source, const char *path, struct source_lines **out,
                              struct error *err) MUST_USE;

/* Reads past the first source->skip_lines lines of a file, and then past its header line unless csv is NULL. *kind
 * is LINE_OK if rows may follow. */
enum status raw_boundary_header(const struct source_cfg *source, const char *path, struct source_lines *lines,
                                struct raw_csv *csv, enum source_line *kind, struct text *record,
                                struct error *err) MUST_USE;

/* A byte range of a text file, adjusted to whole rows. It has the rows whose first byte lies in [begin, end). */
struct raw_bounds {
    uint64_t begin, end;
    uint64_t header_lines;     /* lines before the first row, skipped ones included */
    struct source_hash header; /* a hash of the header's bytes, `begin` and `end` */
};
enum status raw_boundary_find(const struct source_cfg *source, const char *path, const struct raw_range *range,
                              struct raw_bounds *out, struct error *err) MUST_USE;

#endif
