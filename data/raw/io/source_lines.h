/* Lines of one input file, without copying: a line is a piece of a buffer.
 *
 *   buffer:  ..done.. | record: line 1 \n line 2 ... | \n ..not looked at yet.. |
 *
 * A record starts as one line and may be extended by the lines after it (a
 * quoted field may hold line ends), or cut back to its first line. Memory is
 * bounded: longer records are refused. Not thread-safe. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_LINES_H
#define MTPS_DATA_RAW_IO_SOURCE_LINES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/status.h"
#include "common/config/settings.h"
#include "common/base/text/text.h"
#include "data/raw/io/source_file.h"

enum { SOURCE_LINE_MAX = 1 << 20 }; /* bytes of the longest accepted record */
enum { SOURCE_LINE_PADDING = 128 }; /* bytes after a record that can be read, and mean nothing */

enum source_line {
    LINE_OK,
    LINE_END,      /* of the file */
    LINE_TOO_LONG, /* the line was skipped; its text is its beginning */
    LINE_DAMAGED   /* the compressed stream is damaged; the text is what was left of
                      a line; the file ends here */
};

struct source_lines;
enum status source_lines_open(const char *path, enum encoding encoding, struct source_lines **out,
                              struct error *err) MUST_USE;
void source_lines_close(struct source_lines *l);

/* The next line, as a new record, without its line end ("\n" or "\r\n"). The text
 * is valid until the next call and may be written to. */
enum status source_lines_next(struct source_lines *l, enum source_line *kind,
                              struct text *record, struct error *err) MUST_USE;

/* Append the next line to the record just given. Offsets into the record stay
 * good, pointers do not. LINE_END: there is no further line (or the stream is
 * damaged behind it); LINE_TOO_LONG: the record would be too long. In both cases
 * the record stays as it was. */
enum status source_lines_extend(struct source_lines *l, enum source_line *kind,
                                struct text *record, struct error *err) MUST_USE;

/* Whether the record just given is ASCII without zero bytes and quotes. It is much faster than a
 * search in each line, because one search covers all lines up to the next such byte. */
bool source_lines_is_plain(struct source_lines *l);

/* A line that comes a few lines after the record just given, or an empty text if it has not been read
 * yet. It is one line further for each record, and is valid as long as that. */
struct text source_lines_peek(struct source_lines *l);

/* Only the first line of the record counts; the next call goes on behind it. */
void source_lines_cut_back(struct source_lines *l);

/* Number of the record's first line, from 1. */
uint64_t source_lines_number(const struct source_lines *l);
/* Why the stream is damaged; NULL when it is not. */
const char *source_lines_damage(const struct source_lines *l);

/* The open file, for its hash. It must not be read. */
struct source_file *source_lines_file(const struct source_lines *l);
/* Decompresses a compressed file on another thread, which ends with the last line. Call it
 * before the first line. */
enum status source_lines_read_ahead(struct source_lines *l, struct error *err) MUST_USE;
/* Estimates the offset in the file itself after the record just given. It never decreases, and
 * depends only on the file. */
double source_lines_progress(const struct source_lines *l);

/* ---- parts of a file ---- */

/* Tells whether the file can be read from any line on, which the functions below require. */
enum status source_lines_can_seek(struct source_lines *l, bool *can, struct error *err) MUST_USE;
/* The offset in the file after the record just given. */
uint64_t source_lines_offset(const struct source_lines *l);
/* The number of lines up to there. */
uint64_t source_lines_count(const struct source_lines *l);
/* Continues at the offset `begin` with line 1. No record starts at or after `end`, but an earlier
 * one may be extended beyond it. */
void source_lines_seek(struct source_lines *l, uint64_t begin, uint64_t end);
/* Whether a record has asked for a line at or after `end`, even if it was cut back. */
bool source_lines_overran(const struct source_lines *l);

#endif
