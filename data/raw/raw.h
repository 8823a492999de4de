/* Raw rows: the files of one source, in sorted order, joined with their side
 * tables, reduced to the columns that somebody reads.
 *
 *   csv, tsv   a row has one text per column, or none when it is missing
 *   slot       a row has any number of texts per name; of other formats one
 *
 * A row that cannot be read (broken quote, missing column, invalid UTF-8 in a
 * name, over-long line, binary junk) is counted in the
 * ledger and left out; so is a row that the caller rejects with raw_reject().
 * A truncated or corrupt compressed file is ST_DATA, whatever the limit.
 * A quote that is never closed costs its own line when a line behind it is a
 * whole row by itself. Empty lines are no rows, unless a row is one column. Memory is
 * bounded by the longest accepted line (1 MiB) and the side tables (data.join_memory).
 *
 * Not thread-safe; raw_share() gives every thread a reader of its own. */
#ifndef MTPS_DATA_RAW_H
#define MTPS_DATA_RAW_H

#include <stdbool.h>
#include <stdint.h>

#include "common/config/settings.h"
#include "data/feature/feature_uses.h"

/* Bad rows of one pass over some sources: how many, the first ten, the limit. */
enum { BAD_ROWS_SHOWN = 10 };
struct bad_rows {
    uint64_t n_bad, n_good;
    uint64_t n_before; /* good ones before the first bad one */
    double max; /* from data.bad_rows */
    bool max_is_share;
    size_t n_shown;
    char shown[BAD_ROWS_SHOWN][512]; /* "file:line:column: why: 'text'" */
    /* For a row whose line in the file is not known yet: its line in its range, and the
     * characters of `shown` that bad_rows_place() replaces. Otherwise zeros. */
    struct bad_row_line {
        uint64_t line;
        uint32_t begin, end;
    } relative[BAD_ROWS_SHOWN];
};
void bad_rows_init(struct bad_rows *b, const struct data_cfg *cfg);
/* For predictions, which have a line for every row: a share in the configuration is raised to
 * one half, beyond which it is the wrong file. A number of rows stays. */
void bad_rows_allow_half(struct bad_rows *b);
/* Count one; the text is made safe to print (escaped, cut). column 0 = unknown;
 * excerpt.s NULL = there is none. */
void bad_rows_add(struct bad_rows *b, const char *file, uint64_t line, uint64_t column,
                  const char *why, struct text excerpt);
/* The same for a line that counts from this byte offset of the file (raw_range.h). */
void bad_rows_add_after(struct bad_rows *b, const char *file, uint64_t offset, uint64_t line,
                        uint64_t column, const char *why, struct text excerpt);
/* Completes the locations of a range's bad rows, before they are joined: the range starts at
 * this line of its file. With 0 the line is not known, and they keep the range's byte offset. */
void bad_rows_place(struct bad_rows *b, uint64_t first_line);
/* ST_DATA when over the limit: an absolute limit at once, a share only when
 * `at_end` (or when it cannot be met any more). */
enum status bad_rows_check(const struct bad_rows *b, bool at_end,
                           struct error *err) MUST_USE;

/* Add those of the rows that follow, as if each had been counted in b: ST_DATA as of
 * bad_rows_check(), not at_end. */
enum status bad_rows_join(struct bad_rows *b, const struct bad_rows *more,
                          struct error *err) MUST_USE;

struct raw_range;
struct plain_row;
struct raw_row {
    const struct raw_field *fields; /* [n_columns], in the order asked for */
    /* NULL without raw_allow_plain(). If it is set, a field is valid only after
     * plain_row_set_field() (data/raw/format/plain_row.h). */
    const struct plain_row *plain;
    const uint32_t *side; /* [n_joins] row of the side table, RAW_NO_MATCH on a miss */
    const double *happened; /* [n_joins] of an event log that is read: as events_find() gives it */
    const char *file;
    const struct raw_range *range; /* that is being read (raw_range.h) */
    uint64_t line;   /* of the row's first line, counted from ... */
    uint64_t offset; /* ... this byte of the file, which is 0 in its first range */
};
/* The `side` of an event log is 0 if the row has an event, and RAW_UNKNOWN if the log cannot
 * tell (data/raw/join/events.h). */
enum { RAW_NO_MATCH = UINT32_MAX, RAW_UNKNOWN = UINT32_MAX - 1 };

struct raw; /* an open stream of rows */

/* Expand the globs of a source: matching regular files, sorted by name, each
 * once; or, as_listed, the files of each pattern in turn. ST_NOINPUT names a pattern without a match. Caller frees *files (one
 * block holding array and strings) with mem_free. */
enum status raw_expand(const struct source_cfg *source, const char ***files, size_t *n,
                       struct error *err) MUST_USE;

/* Counts the files of b that are also files of a, under whatever names. Files that are not
 * there do not count. */
enum status raw_common_files(const struct source_cfg *a, const struct source_cfg *b, size_t *common,
                             struct error *err) MUST_USE;

/* The columns of a source (data/feature/schema.h): of its first file, then those of each
 * join (a name that an earlier one has is skipped; the join's key is the main column). For
 * slot text: the names seen in the first 10,000 rows, fixed columns first. */
enum status raw_columns_read(const struct data_cfg *data, const struct source_cfg *source,
                             struct raw_columns *out, struct error *err) MUST_USE;
void raw_columns_close(struct raw_columns *c);
/* Adds a COLUMN_OF_PATH, unless there is a column of that name. */
enum status raw_columns_append(struct raw_columns *c, const char *name, struct error *err) MUST_USE;
/* Adds the columns that a source has in the names of its folders, such as date=20260105. */
struct raw_names;
enum status raw_columns_add_paths(const struct source_cfg *source, struct raw_names *all,
                                  struct error *err) MUST_USE;
/* As bytes for a checkpoint (mem_free), and back: ST_DATA when they are not such. */
enum status raw_columns_pack(const struct raw_columns *c, char **bytes, size_t *n,
                             struct error *err) MUST_USE;
enum status raw_columns_unpack(const char *bytes, size_t n, struct raw_columns *out,
                               struct error *err) MUST_USE;

/* Open the rows of `source` with the side tables of data->joins.
 *   columns   the n names to deliver; a name nobody has is ST_USAGE naming it
 *             and the nearest there is
 *   missing   per column, the texts that mean missing (NULL entry: the source's)
 *   bad       borrowed; counts this pass
 * Side tables are read here, used columns only; a duplicate join key is ST_DATA
 * with both lines; their own `where` is applied. Files are opened one after another; each
 * file's header must hold the wanted columns (order may differ), except for those of
 * data/feature/task_columns.h. Source `where` is not applied. */
enum status raw_open(const struct data_cfg *data, const struct source_cfg *source,
                     const char *const *columns, const struct list_cfg *const *missing,
                     size_t n, struct bad_rows *bad, struct raw **out,
                     struct error *err) MUST_USE;

/* What raw_open() would refuse in the headers and in the keys of the joins. It reads each side table
 * up to its first row, and computes no counters. */
enum status raw_check(const struct data_cfg *data, const struct source_cfg *source,
                      const char *const *columns, size_t n, struct error *err) MUST_USE;

/* What the rows of a followed log are joined with. All of it is borrowed. */
struct raw_followed {
    const struct data_cfg *data; /* whose joins name the current side tables */
    struct raw_columns columns;  /* of the log and its joins */
    /* [n_joins] the table of each event log; NULL: the files of `data` are read whole */
    struct events *const *events;
    const struct followed_counts *counts;
};
/* Like raw_open(), but events and counts are looked up there instead of being read. */
enum status raw_open_followed(const struct raw_followed *f, const struct source_cfg *source,
                              const char *const *columns, const struct list_cfg *const *missing,
                              size_t n, struct bad_rows *bad, struct raw **out,
                              struct error *err) MUST_USE;
void raw_close(struct raw *r);
/* Opens other files in place of the source's, for readers that are shared afterwards. The side
 * tables stay. After a failure nothing has changed. */
enum status raw_switch(struct raw *r, const struct source_cfg *source, struct error *err) MUST_USE;
/* Lets the readers that raw_share() makes afterwards give typed values instead of texts, where
 * the files have them. uses: one for each of the columns that were asked for. */
enum status raw_set_uses(struct raw *r, const enum column_use *uses, struct error *err) MUST_USE;
/* Lets these readers give plain rows, unless they need the fields themselves. */
void raw_allow_plain(struct raw *r);

/* Next readable row, valid until the next call. *row = NULL at the end. ST_DATA
 * when there are too many bad rows already (bad_rows_check, not at_end). */
enum status raw_next(struct raw *r, const struct raw_row **row,
                     struct error *err) MUST_USE;
/* Count the row just delivered as bad after all. column: index into the columns
 * asked for, or SIZE_MAX. */
void raw_reject(struct raw *r, size_t column, const char *why);
/* Gives a cell of the row just delivered as its file spells it, if the row has it in another spelling
 * (raw_spelling.h). Otherwise, and for the columns of side tables, the result's `s` is NULL. */
struct text raw_written(const struct raw *r, size_t column);

/* Lets a caller compute whatever depends on a side row once for each. */
size_t raw_side_rows(const struct raw *r, size_t join);
/* False when no column of the side table is needed, so that no row is looked up in it. */
bool raw_reads_side(const struct raw *r, size_t join);
/* The time at which a finished event log begins; NaN for any other join. */
double raw_events_start(const struct raw *r, size_t join);

/* Makes a reader for another thread, which reads the ranges that it is given (raw_range.h)
 * instead of the files. It uses the side tables of r, which must outlive it, and a ledger of its
 * own. Thread-safe. */
enum status raw_share(const struct raw *r, struct bad_rows *bad, struct raw **out,
                      struct error *err) MUST_USE;

/* The bytes on disk that the rows so far stand for, and those of all files. */
void raw_progress(const struct raw *r, uint64_t *done, uint64_t *total);

/* Slot text: names that were met and that nobody asked for. */
uint64_t raw_ignored_values(const struct raw *r);
/* Hashes of these names, sorted (mem_free). */
enum status raw_ignored(const struct raw *r, uint64_t **hashes, size_t *n, struct error *err) MUST_USE;

#endif
