/* The rows of a source: its files one after another, bad rows to the ledger. */
#include "data/raw/raw_reader.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/raw/convert/raw_convert.h"
#include "data/raw/raw_path.h"
#include "data/raw/io/source_decode.h"

enum { NAMES_FROM_ROWS = 10000 }; /* slot text: rows that tell which names there are */

struct raw_reader {
    struct raw_wanted want; /* of the parser */
    struct raw_form form;
    struct raw_path_columns *paths; /* NULL: the parser has all columns */
    struct bad_rows *bad;
    const char **files;
    size_t n_files, next_file;
    struct source_lines *lines; /* of file next_file - 1; NULL between files */
    struct raw_csv *csv;        /* one of the four */
    struct raw_slot *slot;
    struct raw_json *json;
    struct raw_sparse *sparse;
    struct text record;
    uint64_t done_before, total; /* bytes */
    /* of one that reads pieces */
    struct source_lines *piece; /* what `lines` is then; NULL: files are read */
    const char *path;           /* of the piece's file */
    const char *began;          /* file whose header line the columns are from */
    size_t cut;
    uint64_t cut_line;
    struct first_row {
        bool there;
        size_t file, number;
        uint64_t line;
    } first; /* of all files: later rows are compared with it (raw_csv.c) */
};

/* Sizes are for the progress line only: a file that is gone is found later. */
static uint64_t bytes_of(const struct raw_reader *r)
{
    uint64_t total = 0;
    for (size_t i = 0; i < r->n_files; i++)
        total += raw_convert_bytes(&r->form.source, r->files[i]);
    return total;
}

static enum status create_parser(struct raw_reader *r, struct error *err)
{
    enum source_format format = r->want.source->format;
    if (!source_names_values(format)) return raw_csv_create(&r->want, &r->csv, err);
    return format == SOURCE_SLOT    ? raw_slot_create(&r->want, &r->slot, err)
           : format == SOURCE_JSONL ? raw_json_create(&r->want, &r->json, err)
                                    : raw_sparse_create(&r->want, &r->sparse, err);
}

/* What there is to read, and what of it the parser shall give. */
static enum status look_at_files(struct raw_reader *r, const struct raw_wanted *want,
                                 struct error *err)
{
    TRY(raw_expand(want->source, &r->files, &r->n_files, err));
    TRY(raw_convert_form(want->source, r->files, r->n_files, &r->form, err));
    struct raw_wanted all = *want;
    all.source = &r->form.source;
    TRY(raw_path_split(&all, r->files, r->n_files, &r->want, &r->paths, err));
    return create_parser(r, err);
}

enum status raw_reader_open(const struct raw_wanted *want, struct bad_rows *bad,
                            struct raw_reader **out, struct error *err)
{
    struct raw_reader *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "raw reader", sizeof *r);
    r->bad = bad;
    enum status st = look_at_files(r, want, err);
    if (st == ST_OK) r->total = bytes_of(r);
    if (st != ST_OK) {
        raw_reader_close(r);
        return st;
    }
    *out = r;
    return ST_OK;
}

/* Pieces without the first row have to know of it. */
static enum status find_first_row(struct raw_reader *r, struct error *err)
{
    struct bad_rows unheeded = {.max = INFINITY};
    struct raw_reader *files;
    TRY(raw_reader_open(&r->want, &unheeded, &files, err));
    enum status st = raw_reader_next(files, &r->first.there, err);
    if (st == ST_OK && r->first.there) {
        r->first.file = files->next_file - 1;
        r->first.line = raw_reader_line(files);
        r->first.number = raw_csv_number(files->csv);
    }
    raw_reader_close(files);
    return st;
}

enum status raw_reader_open_pieces(const struct raw_wanted *want, struct bad_rows *bad,
                                   struct raw_reader **out, struct error *err)
{
    struct raw_reader *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "raw reader", sizeof *r);
    r->bad = bad;
    enum status st = source_lines_in_memory(&r->piece, err);
    if (st == ST_OK) st = look_at_files(r, want, err);
    r->next_file = r->n_files; /* it is given its text */
    if (st == ST_OK && r->csv) st = find_first_row(r, err);
    if (st != ST_OK) {
        raw_reader_close(r);
        return st;
    }
    *out = r;
    return ST_OK;
}

static void close_file(struct raw_reader *r)
{
    if (r->lines && r->lines == r->piece) {
        r->lines = NULL;
        return;
    }
    if (r->lines) r->done_before += source_lines_bytes_in(r->lines);
    source_lines_close(r->lines);
    r->lines = NULL;
}

void raw_reader_close(struct raw_reader *r)
{
    if (!r) return;
    close_file(r);
    source_lines_close(r->piece);
    raw_csv_destroy(r->csv);
    raw_slot_destroy(r->slot);
    raw_json_destroy(r->json);
    raw_path_close(r->paths);
    raw_sparse_destroy(r->sparse);
    mem_free(r->files);
    mem_free(r);
}

/* Line and column of an offset into the record. */
static void place_of(const struct raw_reader *r, size_t offset, uint64_t *line,
                     uint64_t *column)
{
    *line = source_lines_number(r->lines);
    size_t start = 0;
    for (size_t i = 0; i < offset && i < r->record.n; i++) {
        if (r->record.s[i] != '\n') continue;
        start = i + 1;
        ++*line;
    }
    *column = offset - start + 1;
}

static enum status add_bad(struct raw_reader *r, const struct raw_fault *fault,
                           struct error *err)
{
    uint64_t line = source_lines_number(r->lines), column = 0;
    if (fault->offset != SIZE_MAX) place_of(r, fault->offset, &line, &column);
    bad_rows_add(r->bad, raw_reader_file(r), line, column, fault->why, fault->excerpt);
    return bad_rows_check(r->bad, false, err);
}

/* Any number of rows is lost, and those before may be wrong: no limit of bad rows covers it. */
static enum status damaged(const struct raw_reader *r, struct error *err)
{
    error_set(err, ST_DATA, "%s: the compressed file is truncated or corrupt: %s",
              raw_reader_file(r), source_lines_damage(r->lines));
    return error_hint(err, ST_DATA,
                      "copy or create the file again, or remove it from the input");
}

static enum status add_long_line(struct raw_reader *r, struct error *err)
{
    const struct raw_fault fault = {
        .offset = SIZE_MAX, .excerpt = r->record, .why = "the line is longer than 1 MiB"};
    return add_bad(r, &fault, err);
}

static enum status skip_lines(struct raw_reader *r, enum source_line *kind,
                              struct error *err)
{
    *kind = LINE_OK;
    for (size_t i = 0; i < r->want.source->skip_lines; i++) {
        TRY(source_lines_next(r->lines, kind, &r->record, err));
        if (*kind == LINE_END || *kind == LINE_DAMAGED) return ST_OK;
    }
    *kind = LINE_OK;
    return ST_OK;
}

/* Read what stands before the rows of a file. *kind LINE_OK: rows may follow. */
static enum status begin_file(struct raw_reader *r, const char *path,
                              enum source_line *kind, struct error *err)
{
    TRY(skip_lines(r, kind, err));
    if (*kind == LINE_OK && r->csv)
        TRY(raw_csv_begin(r->csv, path, r->lines, kind, &r->record, err));
    return ST_OK;
}

static enum status open_lines(struct raw_reader *r, const char *file, struct error *err)
{
    const char *path;
    TRY(raw_convert_path(&r->form, file, &path, err));
    TRY(source_lines_open(path, r->form.source.encoding, &r->lines, err));
    if (path != file) source_lines_unguard(r->lines); /* converted text */
    return ST_OK;
}

/* Open the next file and read what stands before its rows. */
static enum status open_file(struct raw_reader *r, enum source_line *kind,
                             struct error *err)
{
    const char *path = r->files[r->next_file];
    TRY(open_lines(r, path, err));
    if (r->paths) raw_path_begin(r->paths, path);
    r->next_file++;
    return begin_file(r, path, kind, err);
}

/* What is wrong with the beginning of a file. */
static enum status check_begin(struct raw_reader *r, enum source_line kind,
                               struct error *err)
{
    struct raw_fault fault;
    if (kind == LINE_OK && r->csv && raw_csv_header_fault(r->csv, &fault))
        TRY(add_bad(r, &fault, err));
    if (kind == LINE_DAMAGED) return damaged(r, err);
    if (kind != LINE_OK) close_file(r);
    return ST_OK;
}

static enum status next_file(struct raw_reader *r, struct error *err)
{
    enum source_line kind;
    TRY(open_file(r, &kind, err));
    return check_begin(r, kind, err);
}

/* Find the wanted columns in a file whose first piece another reader has. */
static enum status read_header(struct raw_reader *r, const char *path, struct error *err)
{
    enum source_line kind;
    TRY(open_lines(r, path, err));
    TRY(begin_file(r, path, &kind, err));
    close_file(r);
    return kind == LINE_OK
               ? ST_OK
               : error_set(err, ST_NOINPUT,
                           "%s: the file changed while it was being read", path);
}

enum status raw_reader_piece(struct raw_reader *r, const struct raw_chunk *piece,
                             struct error *err)
{
    enum source_line kind;
    const struct source_lines_text text = {.bytes = piece->bytes,
                                           .n = piece->n,
                                           .line = piece->line,
                                           .last = piece->last,
                                           .damage =
                                               piece->damage[0] ? piece->damage : NULL};
    close_file(r);
    r->cut = 0;
    r->path = piece->path;
    if (r->csv && !piece->first && r->began != piece->path)
        TRY(read_header(r, piece->path, err));
    if (r->paths && r->began != piece->path) raw_path_begin(r->paths, piece->path);
    r->began = piece->path;
    if (r->csv) {
        const struct first_row *f = &r->first;
        bool behind = f->there && (piece->file > f->file ||
                                   (piece->file == f->file && piece->line > f->line));
        raw_csv_set_number(r->csv, behind, f->number);
    }
    source_lines_set(r->piece, &text);
    r->lines = r->piece;
    if (!piece->first) return ST_OK;
    TRY(begin_file(r, piece->path, &kind, err));
    if (kind != LINE_END || piece->last) return check_begin(r, kind, err);
    /* The rows begin in a later piece. */
    close_file(r);
    r->cut = piece->n;
    r->cut_line = piece->line;
    return ST_OK;
}

size_t raw_reader_cut(const struct raw_reader *r, uint64_t *line)
{
    *line = r->cut_line;
    return r->cut;
}

/* As written such bytes are an id like others. */
static bool is_text(const struct raw_reader *r, struct text t)
{
    if (!values_normalized(r->want.source->values)) return true;
    return raw_text_is_ascii(t) || raw_text_is_utf8(t);
}

/* The first character that is none, and what to do. */
static void not_text(struct text record, struct raw_fault *fault)
{
    struct text rest = record;
    for (size_t n; (n = raw_text_character(rest)); rest.n -= n) rest.s += n;
    snprintf(fault->why, sizeof fault->why,
             "the line is not valid UTF-8: set data.encoding (probably %s)",
             source_decode_guess(record));
    fault->offset = (size_t)(rest.s - record.s);
    fault->excerpt = record;
}

static enum status parse(struct raw_reader *r, enum raw_parsed *parsed, struct error *err)
{
    struct raw_fault fault;
    const char *zero = memchr(r->record.s, '\0', r->record.n);
    if (UNLIKELY(!is_text(r, r->record))) {
        *parsed = PARSED_BAD;
        not_text(r->record, &fault);
    } else if (zero) {
        *parsed = PARSED_BAD;
        snprintf(fault.why, sizeof fault.why,
                 "the line contains a zero byte (binary data)");
        fault.offset = (size_t)(zero - r->record.s);
        fault.excerpt = r->record;
    } else if (r->csv) {
        TRY(raw_csv_parse(r->csv, r->lines, &r->record, parsed, &fault, err));
    } else if (r->json) {
        TRY(raw_json_parse(r->json, r->record, parsed, &fault, err));
    } else if (r->sparse) {
        TRY(raw_sparse_parse(r->sparse, r->record, parsed, &fault, err));
    } else {
        TRY(raw_slot_parse(r->slot, r->record, parsed, &fault, err));
    }
    return *parsed == PARSED_BAD ? add_bad(r, &fault, err) : ST_OK;
}

static const struct raw_field *parser_fields(const struct raw_reader *r)
{
    if (r->json) return raw_json_fields(r->json);
    if (r->sparse) return raw_sparse_fields(r->sparse);
    return r->csv ? raw_csv_fields(r->csv) : raw_slot_fields(r->slot);
}

enum status raw_reader_next(struct raw_reader *r, bool *got, struct error *err)
{
    *got = false;
    for (;;) {
        if (!r->lines) {
            if (r->next_file == r->n_files) return ST_OK;
            TRY(next_file(r, err));
            continue;
        }
        enum source_line kind;
        TRY(source_lines_next(r->lines, &kind, &r->record, err));
        if (kind == LINE_OK) {
            enum raw_parsed parsed;
            TRY(parse(r, &parsed, err));
            if (parsed == PARSED_CUT) {
                r->cut = source_lines_left(r->lines);
                r->cut_line = source_lines_number(r->lines);
                close_file(r);
                continue;
            }
            if (parsed != PARSED_ROW) continue;
            if (r->paths) raw_path_row(r->paths, parser_fields(r));
            *got = true;
            return ST_OK;
        }
        if (kind == LINE_DAMAGED) return damaged(r, err);
        if (kind == LINE_TOO_LONG)
            TRY(add_long_line(r, err));
        else
            close_file(r);
    }
}

/* Header of the first file that has one. */
static enum status csv_names(struct raw_reader *r, struct raw_names *out,
                             struct error *err)
{
    while (r->next_file < r->n_files) {
        enum source_line kind;
        TRY(open_file(r, &kind, err));
        if (kind == LINE_OK) return raw_csv_names(r->csv, out, err);
        if (kind == LINE_DAMAGED) return damaged(r, err);
        close_file(r);
    }
    return error_set(err, ST_NOINPUT,
                     "%s: the file is empty, but a header line is expected", r->files[0]);
}

/* Listed names first: rows may have others that are rare, and expressions read plain values that
 * these files lack. */
static enum status value_names(struct raw_reader *r, struct raw_names *out,
                               struct error *err)
{
    const struct list_cfg *fixed =
        r->slot ? &r->want.slot->fixed : &r->want.source->columns;
    const char *const *names = fixed->v;
    size_t n = fixed->n, place;
    if (r->sparse) names = raw_sparse_plain(r->want.source, &n);
    for (size_t i = 0; i < n; i++)
        TRY(raw_names_add(out, raw_text_of(names[i]), &place, err));
    bool got = true;
    for (size_t row = 0; row < NAMES_FROM_ROWS && got; row++)
        TRY(raw_reader_next(r, &got, err));
    return ST_OK;
}

enum status raw_reader_names(const struct raw_wanted *want, struct raw_names *out,
                             struct error *err)
{
    struct raw_wanted nothing = {
        .source = want->source, .slot = want->slot, .collect = out};
    struct bad_rows *unheeded = mem_zeroed(1, sizeof *unheeded);
    if (!unheeded) return mem_error(err, "names", sizeof *unheeded);
    unheeded->max = (double)UINT64_MAX;
    struct raw_reader *r;
    enum status st = raw_reader_open(&nothing, unheeded, &r, err);
    if (st == ST_OK) {
        st = r->csv ? csv_names(r, out, err) : value_names(r, out, err);
        raw_reader_close(r);
    }
    mem_free(unheeded);
    return st;
}

const struct raw_field *raw_reader_fields(const struct raw_reader *r)
{
    return r->paths ? raw_path_fields(r->paths) : parser_fields(r);
}

const char *raw_reader_file(const struct raw_reader *r)
{
    return r->piece ? r->path : r->files[r->next_file - 1];
}

uint64_t raw_reader_line(const struct raw_reader *r)
{
    return source_lines_number(r->lines);
}

void raw_reader_place(const struct raw_reader *r, size_t i, uint64_t *line,
                      uint64_t *column)
{
    if (r->paths) i = raw_path_index(r->paths, i);
    if (i == SIZE_MAX || (!r->csv && parser_fields(r)[i].n == 0)) {
        *line = raw_reader_line(r);
        *column = 0;
        return;
    }
    size_t offset = r->json     ? raw_json_offset(r->json, i)
                    : r->sparse ? raw_sparse_offset(r->sparse, i)
                    : r->csv    ? raw_csv_offset(r->csv, i)
                                : raw_slot_offset(r->slot, i);
    place_of(r, offset, line, column);
}

void raw_reader_progress(const struct raw_reader *r, uint64_t *done, uint64_t *total)
{
    *done = r->done_before + (r->lines ? source_lines_bytes_in(r->lines) : 0);
    if (*done > r->total) *done = r->total;
    *total = r->total;
}

struct raw_slot *raw_reader_slot(const struct raw_reader *r)
{
    return r->slot;
}

enum status raw_reader_add_ignored(struct raw_reader *r, const struct raw_slot *other,
                                   struct error *err)
{
    return raw_slot_add_ignored(r->slot, other, err);
}
