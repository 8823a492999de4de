/* Rows of the files of one source, one after another, as wanted columns; joins
 * are not its business (raw.h puts both together). Bad rows go to the ledger.
 *
 *   raw_reader       files, partition columns, the spelling of each file (raw_spelling.h)
 *     raw_text_rows    a range of a text file (raw_kind.h): lines, ledger
 *       raw_csv          a record of csv or tsv -> fields
 *       raw_slot         a line of slot text    -> fields
 *       raw_json         a line of JSON         -> fields
 *       raw_sparse       a line of libsvm, ...  -> fields */
#ifndef MTPS_DATA_RAW_READER_H
#define MTPS_DATA_RAW_READER_H

#include "data/feature/column_kinds.h"
#include "data/feature/field.h"
#include "data/feature/values/spelling.h"
#include "data/raw/raw.h"
#include "data/raw/raw_names.h"
#include "data/raw/format/raw_split.h"
#include "data/raw/io/source_lines.h"

/* What is wrong with a record. */
struct raw_fault {
    char why[160];
    size_t offset; /* into the record; SIZE_MAX = no particular place */
    struct text excerpt;
};

/* What somebody wants of a source. All borrowed, must outlive the reader. */
struct raw_wanted {
    const struct source_cfg *source;
    const struct slot_cfg *slot;           /* slot text only */
    const char *const *names;              /* [n], may repeat */
    const struct list_cfg *const *missing; /* [n]; an entry NULL: the source's */
    size_t n;
    const enum column_use *uses; /* [n]; NULL: all are read as text */
    const struct column_kind *kinds; /* [n] set by raw_reader_open(); NULL: none has one */
    bool keeps_spelling;         /* the texts are written out again, and need no translation */
    bool plain;                  /* rows may be plain (raw.h) */
    bool last_file_first;        /* the files are read in reverse order */
    struct raw_names *collect; /* unless csv: gets every name met; NULL = not wanted */
};

/* How wanted column i is read, but for the separators of its lists. */
static inline struct field_form raw_wanted_form(const struct raw_wanted *want, size_t i)
{
    const struct list_cfg *own = want->missing ? want->missing[i] : NULL;
    const struct column_kind *kind = want->kinds ? &want->kinds[i] : NULL;
    return (struct field_form){
        .values = want->source->values,
        .use = want->uses ? want->uses[i] : COLUMN_TEXT,
        .missing = own ? own : &want->source->missing,
        .alone = own != NULL,
        .is_numeric = kind && column_kind_is_numeric(kind),
        .has_comma_items = kind && kind->has_comma_items && want->source->values->decimal == DECIMAL_COMMA};
}

/* Trims a text of wanted column i, and returns whether it is a value. */
bool raw_wanted_present(const struct raw_wanted *want, size_t i, struct text *t);

/* The same for a column without its own markers, by the source's screen. */
static inline bool raw_wanted_screen(const struct raw_wanted *want, size_t i, const struct values_screen *screen,
                                     struct text *t)
{
    if (!t->n) return screen->empty;
    return !values_screen_doubts(screen, *t) || raw_wanted_present(want, i, t);
}

enum raw_parsed { PARSED_ROW, PARSED_BLANK, PARSED_BAD };

/* ---- csv and tsv (raw_csv.c) ---- */

struct raw_csv;
enum status raw_csv_create(const struct raw_wanted *want, struct raw_csv **out,
                           struct error *err) MUST_USE;
void raw_csv_destroy(struct raw_csv *c);
/* Start a file, after its skip_lines: read its header line, if the source has one, and find the
 * wanted columns. *kind LINE_OK, or why there are no rows. */
enum status raw_csv_begin(struct raw_csv *c, const char *path, struct source_lines *lines,
                          enum source_line *kind, struct text *record,
                          struct error *err) MUST_USE;
/* Names of the columns of the file just begun. */
enum status raw_csv_names(struct raw_csv *c, struct raw_names *out,
                          struct error *err) MUST_USE;
/* First header cell that is not UTF-8, or SIZE_MAX; fault describes it. */
bool raw_csv_header_fault(const struct raw_csv *c, struct raw_fault *fault);
/* record: a line just read; may be extended. */
enum status raw_csv_parse(struct raw_csv *c, struct source_lines *lines,
                          struct text *record, enum raw_parsed *parsed,
                          struct raw_fault *fault, struct error *err) MUST_USE;
/* What is known of the first good row: a column that holds a number there, SIZE_MAX: none. */
void raw_csv_set_number(struct raw_csv *c, bool has_row, size_t number);
size_t raw_csv_number(const struct raw_csv *c);
/* Supposes that the next line begins inside a quoted cell, and reads to the end of its record,
 * but not much more than `limit` bytes. *end is SPLIT_OPEN if it does not end there. */
enum status raw_csv_skip_quoted(struct raw_csv *c, struct source_lines *lines, size_t limit,
                                enum raw_split_end *end, struct error *err) MUST_USE;
const struct raw_field *raw_csv_fields(const struct raw_csv *c);
const char *raw_csv_delimiter(const struct raw_csv *c);
/* NULL unless the row just parsed is plain. */
const struct plain_row *raw_csv_plain(const struct raw_csv *c);
size_t raw_csv_offset(const struct raw_csv *c, size_t column);
/* As raw_reader_peek(). */
struct text raw_csv_peek(const struct raw_csv *c, struct source_lines *lines, size_t column);

/* ---- slot text (raw_slot.c) ---- */

struct raw_slot;
enum status raw_slot_create(const struct raw_wanted *want, struct raw_slot **out,
                            struct error *err) MUST_USE;
void raw_slot_destroy(struct raw_slot *s);
enum status raw_slot_parse(struct raw_slot *s, struct text record,
                           enum raw_parsed *parsed, struct raw_fault *fault,
                           struct error *err) MUST_USE;
const struct raw_field *raw_slot_fields(const struct raw_slot *s);
size_t raw_slot_offset(const struct raw_slot *s, size_t column);
uint64_t raw_slot_ignored_values(const struct raw_slot *s);
/* As of raw_ignored(). */
enum status raw_slot_ignored(const struct raw_slot *s, uint64_t **hashes, size_t *n,
                             struct error *err) MUST_USE;

/* ---- JSON Lines (raw_json.c) ---- */

struct raw_json;
enum status raw_json_create(const struct raw_wanted *want, struct raw_json **out,
                            struct error *err) MUST_USE;
void raw_json_destroy(struct raw_json *j);
enum status raw_json_parse(struct raw_json *j, struct text record, enum raw_parsed *parsed,
                           struct raw_fault *fault, struct error *err) MUST_USE;
const struct raw_field *raw_json_fields(const struct raw_json *j);
size_t raw_json_offset(const struct raw_json *j, size_t column);

/* ---- libsvm, libffm, Vowpal Wabbit, Ali-CCP (raw_sparse.c) ---- */

struct raw_sparse;
enum status raw_sparse_create(const struct raw_wanted *want, struct raw_sparse **out,
                              struct error *err) MUST_USE;
void raw_sparse_destroy(struct raw_sparse *s);
/* Names of the plain values in front, from `columns` or the usual ones. */
const char *const *raw_sparse_plain(const struct source_cfg *source, size_t *n);
/* record is changed. */
enum status raw_sparse_parse(struct raw_sparse *s, struct text record, enum raw_parsed *parsed,
                             struct raw_fault *fault, struct error *err) MUST_USE;
const struct raw_field *raw_sparse_fields(const struct raw_sparse *s);
size_t raw_sparse_offset(const struct raw_sparse *s, size_t column);

/* ---- files one after another (raw_reader.c) ---- */

struct raw_reader;
enum status raw_reader_open(const struct raw_wanted *want, struct bad_rows *bad,
                            struct raw_reader **out, struct error *err) MUST_USE;
/* As raw_set_uses(), with a use for each of the n wanted columns. */
enum status raw_reader_set_uses(struct raw_reader *r, const enum column_use *uses, size_t n,
                                struct error *err) MUST_USE;
void raw_reader_allow_plain(struct raw_reader *r);
/* Makes a reader for another thread, which reads the ranges that it is given instead of the
 * files. r must outlive it. The next three are as in raw_range.h. */
enum status raw_reader_share(const struct raw_reader *r, struct bad_rows *bad,
                             struct raw_reader **out, struct error *err) MUST_USE;
enum status raw_reader_take(struct raw_reader *r, const char *path,
                            const struct raw_range *range, struct error *err) MUST_USE;
double raw_reader_done(const struct raw_reader *r);
struct raw_range_end;
enum status raw_reader_finish(struct raw_reader *r, struct raw_range_end *out,
                              struct error *err) MUST_USE;
void raw_reader_close(struct raw_reader *r);
/* *got false at the end. A row counts as good in the ledger unless the reader is
 * of a side table (count_good false). */
enum status raw_reader_next(struct raw_reader *r, bool *got, struct error *err) MUST_USE;
/* Column names: of the first file with a header line, or all that slot text has
 * in its first 10,000 rows. */
enum status raw_reader_names(const struct raw_wanted *want, struct raw_names *out,
                             struct error *err) MUST_USE;

/* Of the row just read. */
const struct raw_row *raw_reader_row(const struct raw_reader *r); /* without `side` */
const struct raw_field *raw_reader_fields(const struct raw_reader *r);
const char *raw_reader_file(const struct raw_reader *r);
uint64_t raw_reader_line(const struct raw_reader *r);
/* Counts the current row as bad. With `items`, the message names the line that holds its list. */
void raw_reader_add_bad(const struct raw_reader *r, struct bad_rows *bad, uint64_t line,
                        uint64_t column, const char *why, struct text excerpt);
/* Line and column (from 1) where the value of wanted column i begins; 0 when missing. */
void raw_reader_place(const struct raw_reader *r, size_t i, uint64_t *line,
                      uint64_t *column);
/* Guesses the text of wanted column i in a row that comes a few rows later, for fetching memory ahead. It is
 * empty if the format allows no quick guess, and valid until the next row is read. */
struct text raw_reader_peek(const struct raw_reader *r, size_t i);
/* Implements raw_written() for wanted column i. */
struct text raw_reader_written(const struct raw_reader *r, size_t i);

void raw_reader_progress(const struct raw_reader *r, uint64_t *done, uint64_t *total);
struct raw_slot *raw_reader_slot(const struct raw_reader *r); /* NULL for csv */

#endif
