/* Reads the lines of a range, passes them to the format's parser, and reports bad rows. */
#include "data/raw/format/raw_text_rows.h"

#include <assert.h>
#include <math.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/base/mem.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"
#include "data/raw/format/raw_boundary.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/io/source_input.h"

enum {
    NAMES_FROM_ROWS = 10000,   /* rows that are searched for column names, in a format without a header */
    LATER_FILES = 8,           /* JSON Lines: how many files after the first are searched for column names */
    LATER_ROWS = 500,          /* the rows that are read of each of the LATER_FILES */
    READ_AHEAD_FROM = 64 << 10 /* bytes; a smaller compressed file is not worth a thread */
};

/* Where the source's first row is. The csv parser inspects that row to find a column that holds numbers, so the
 * readers of later file ranges need it too. */
struct first_row {
    bool known, exists;
    size_t file, number;
    uint64_t offset; /* the file offset at which that row ends, if the file can be split */
};

struct text_rows {
    struct raw_kind_spec spec;
    const struct source_cfg *source;
    struct raw_csv *csv; /* exactly one of the four parsers is set */
    struct raw_slot *slot;
    struct raw_json *json;
    struct raw_sparse *sparse;
    struct first_row first;
    pthread_mutex_t lock; /* guards `first` (the source's first row), which other threads' readers copy */

    /* The members of this group describe the range that is being read. */
    const char *path;
    const struct raw_converted *converted; /* the file's converted text; NULL: the file itself is read */
    struct source_guard guard;
    struct source_lines *lines;
    bool whole, hashed, ended;
    struct raw_bounds bounds; /* the range's bytes; 0 and the size on disk for a whole file */
    uint64_t offset;          /* the byte of the file at which line numbers start: the range's first, or 0 */
    uint64_t lines_before;    /* header lines to add to line numbers; 0 if `lines` has counted them */
    struct text record;
};

static bool is_whole(const struct raw_range *range)
{
    return range->end == UINT64_MAX;
}

/* ---- ranges ---- */

static enum status can_split(const struct raw_form *form, const char *path, bool *can, struct error *err)
{
    struct source_lines *lines;
    TRY(raw_boundary_open(&form->source, path, &lines, err));
    enum status st = source_lines_can_seek(lines, can, err);
    source_lines_close(lines);
    return st;
}

static enum status split(const struct raw_form *form, const char *path, const struct raw_range *whole,
                         uint64_t range_bytes, struct raw_range_list *out, struct error *err)
{
    struct raw_range range = *whole;
    uint64_t n = (whole->bytes + range_bytes / 2) / range_bytes;
    bool can = n > 1 && !raw_range_is_converted(form->rows);
    if (can) TRY(can_split(form, path, &can, err));
    if (!can) return raw_range_list_add(out, &range, err);
    for (uint64_t i = 0; i < n; i++) {
        range.begin = i * range_bytes;
        range.end = i + 1 < n ? range.begin + range_bytes : whole->bytes;
        range.bytes = range.end - range.begin;
        TRY(raw_range_list_add(out, &range, err));
    }
    return ST_OK;
}

/* Prefetches the file's header and the bytes at both ends of a range of it, which a reader inspects before it reads
 * the rows. */
static void expect(const char *path, const struct raw_range *range, uint64_t bytes)
{
    const uint64_t begin = range->begin ? range->begin - 1 : 0;
    const bool is_all = !is_whole(range) && range->end - begin <= bytes + SOURCE_PEEK;
    source_expect(path, begin, is_all ? range->end - begin + SOURCE_PEEK : bytes);
    if (!is_all && !is_whole(range)) source_expect(path, range->end - 1, SOURCE_PEEK);
    source_expect(path, 0, SOURCE_PEEK);
}

/* Finishes the hash of the bytes that were read from a file. For a range of the file (`bounds`), the hash of the
 * file's header is mixed in. `bounds` is NULL if the whole file was read. */
static enum status end_hash(struct source_file *file, const struct raw_bounds *bounds, struct source_hash *out,
                            struct error *err)
{
    uint64_t end;
    TRY(source_file_hashed(file, out, &end, err));
    if (bounds) source_hash_add(out, &bounds->header, sizeof bounds->header);
    return ST_OK;
}

static enum status hash_file(struct source_file *file, const struct raw_bounds *bounds, struct source_hash *out,
                             struct error *err)
{
    if (bounds) source_file_seek(file, bounds->begin, bounds->end);
    TRY(source_file_hash(file, bounds ? bounds->end : UINT64_MAX, err));
    return end_hash(file, bounds, out, err);
}

static enum status hash(const struct raw_form *form, const char *path, const struct raw_range *range,
                        struct source_hash *out, struct error *err)
{
    const struct raw_converted *converted;
    struct source_file *file;
    struct raw_bounds bounds;
    TRY(raw_convert_find(form, path, &converted, err));
    if (converted) {
        *out = converted->hash;
        return ST_OK;
    }
    TRY(source_file_open(path, form->source.encoding, &file, err));
    bool whole = is_whole(range);
    enum status st = whole ? ST_OK : raw_boundary_find(&form->source, path, range, &bounds, err);
    if (st == ST_OK) st = hash_file(file, whole ? NULL : &bounds, out, err);
    source_file_close(file);
    return st;
}

/* ---- bad rows ---- */

static uint64_t line_number(const struct text_rows *r)
{
    return r->lines_before + source_lines_number(r->lines);
}

/* Gives the line and column of an offset into the record. */
static void locate_offset(const struct text_rows *r, size_t offset, uint64_t *line, uint64_t *column)
{
    *line = line_number(r);
    size_t start = 0;
    for (size_t i = 0; i < offset && i < r->record.n; i++) {
        if (r->record.s[i] != '\n') continue;
        start = i + 1;
        ++*line;
    }
    *column = offset - start + 1;
}

static enum status add_bad(struct text_rows *r, const struct raw_fault *fault, struct error *err)
{
    uint64_t line = line_number(r), column = 0;
    if (fault->offset != SIZE_MAX) locate_offset(r, fault->offset, &line, &column);
    bad_rows_add_after(r->spec.bad, r->path, r->offset, line, column, fault->why, fault->excerpt);
    return bad_rows_check(r->spec.bad, false, err);
}

/* Reports a truncated or corrupt compressed file. No limit of bad rows covers this: any number of rows is lost, and
 * earlier ones may be wrong. */
static enum status damaged(const struct text_rows *r, struct error *err)
{
    error_set(err, ST_DATA, "%s: the compressed file is truncated or corrupt: %s", r->path,
              source_lines_damage(r->lines));
    return error_hint(err, ST_DATA, "copy or create the file again, or remove it from the input");
}

/* ---- starting a range ---- */

static void close_lines(struct text_rows *r)
{
    source_lines_close(r->lines);
    r->lines = NULL;
    r->ended = true;
    r->offset = r->lines_before = 0;
}

static enum status open_lines(struct text_rows *r, const char *path, struct error *err)
{
    close_lines(r);
    r->path = path;
    TRY(raw_convert_find(r->spec.form, path, &r->converted, err));
    if (r->converted) path = r->converted->path;
    TRY(source_guard_take(path, &r->guard, err));
    TRY(raw_boundary_open(r->source, path, &r->lines, err));
    if (r->converted) source_file_unguard(source_lines_file(r->lines));
    r->bounds = (struct raw_bounds){.end = r->guard.bytes};
    return ST_OK;
}

/* Reads the file's header line. If the file ends before it, there are no rows to read, and r->ended is set. */
static enum status read_header(struct text_rows *r, bool report, struct error *err)
{
    enum source_line kind;
    struct raw_fault fault;
    TRY(raw_boundary_header(r->source, r->path, r->lines, r->csv, &kind, &r->record, err));
    if (kind == LINE_DAMAGED) return damaged(r, err);
    r->ended = kind != LINE_OK;
    if (report && !r->ended && r->csv && raw_csv_header_fault(r->csv, &fault)) return add_bad(r, &fault, err);
    return ST_OK;
}

static enum status start_whole(struct text_rows *r, struct error *err)
{
    if (r->hashed && !r->converted) TRY(source_file_hash(source_lines_file(r->lines), UINT64_MAX, err));
    if (r->spec.by_range && r->guard.bytes >= READ_AHEAD_FROM) TRY(source_lines_read_ahead(r->lines, err));
    return read_header(r, true, err);
}

static enum status start_part(struct text_rows *r, const struct raw_range *range, struct error *err)
{
    bool can_seek;
    TRY(source_lines_can_seek(r->lines, &can_seek, err));
    if (!can_seek || r->guard.bytes < range->end) return source_guard_error(r->path, err);
    TRY(read_header(r, range->begin == 0, err));
    TRY(raw_boundary_find(r->source, r->path, range, &r->bounds, err));
    r->offset = range->begin ? r->bounds.begin : 0;
    r->lines_before = range->begin ? 0 : r->bounds.header_lines;
    source_lines_seek(r->lines, r->bounds.begin, r->bounds.end);
    return r->hashed ? source_file_hash(source_lines_file(r->lines), r->bounds.end, err) : ST_OK;
}

/* Whether this byte range of a file begins after the very first row of the data source (r->first). A range from
 * another list of files counts as later, since its file index means nothing here. Comparing the paths detects that. */
static bool is_after_first_row(const struct text_rows *r, const struct raw_range *range)
{
    const struct first_row *first = &r->first;
    if (!first->exists) return false;
    if (range->file > first->file || strcmp(r->path, r->spec.files[range->file]) != 0) return true;
    return range->file == first->file && range->begin && r->bounds.begin >= first->offset;
}

static enum status take(void *self, const char *path, const struct raw_range *range, struct error *err)
{
    struct text_rows *r = self;
    r->whole = is_whole(range);
    r->hashed = r->spec.by_range && !range->unhashed;
    enum status st = open_lines(r, path, err);
    if (st == ST_OK) st = r->whole ? start_whole(r, err) : start_part(r, range, err);
    if (st != ST_OK) close_lines(r);
    if (st == ST_OK && r->csv && r->spec.by_range)
        raw_csv_set_number(r->csv, is_after_first_row(r, range), r->first.number);
    return st;
}

/* ---- rows ---- */

/* Whether the bytes are acceptable text. Unless values are normalized, bytes that are not UTF-8 are an id like any
 * other. */
static bool is_text(const struct text_rows *r, struct text t)
{
    if (!values_normalized(r->source->values)) return true;
    return raw_text_is_ascii(t) || raw_text_is_utf8(t);
}

static void describe_encoding(enum encoding configured, struct text record, struct raw_fault *fault)
{
    struct text rest = record;
    for (size_t n; (n = raw_text_character(rest)); rest.n -= n) rest.s += n;
    snprintf(fault->why, sizeof fault->why, "%s",
             configured == ENCODING_UTF8
                 ? "the line is not valid UTF-8: set data.encoding, such as cp1252 or gbk"
                 : "the line has another encoding than earlier lines or data.encoding: save the whole file as UTF-8");
    fault->offset = (size_t)(rest.s - record.s);
    fault->excerpt = record;
}

static enum status parse(struct text_rows *r, enum raw_parsed *parsed, struct error *err)
{
    struct raw_fault fault;
    bool plain = r->csv && source_lines_is_plain(r->lines);
    const char *zero = plain ? NULL : memchr(r->record.s, '\0', r->record.n);
    if (UNLIKELY(!plain && !is_text(r, r->record))) {
        *parsed = PARSED_BAD;
        describe_encoding(r->source->encoding, r->record, &fault);
    } else if (zero) {
        *parsed = PARSED_BAD;
        snprintf(fault.why, sizeof fault.why, "the line contains a zero byte (binary data)");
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

static const struct raw_field *fields_of(const struct text_rows *r)
{
    if (r->csv) return raw_csv_fields(r->csv);
    if (r->json) return raw_json_fields(r->json);
    return r->sparse ? raw_sparse_fields(r->sparse) : raw_slot_fields(r->slot);
}

static enum status add_long_line(struct text_rows *r, struct error *err)
{
    const struct raw_fault fault = {.offset = SIZE_MAX, .excerpt = r->record, .why = "the line is longer than 1 MiB"};
    return add_bad(r, &fault, err);
}

static enum status next(void *self, struct raw_row *row, struct error *err)
{
    struct text_rows *r = self;
    enum raw_parsed parsed = PARSED_BLANK;
    row->fields = NULL;
    while (parsed != PARSED_ROW) {
        enum source_line kind;
        if (r->ended) return ST_OK;
        TRY(source_lines_next(r->lines, &kind, &r->record, err));
        if (kind == LINE_OK)
            TRY(parse(r, &parsed, err));
        else if (kind == LINE_TOO_LONG)
            TRY(add_long_line(r, err));
        else if (kind == LINE_DAMAGED)
            return damaged(r, err);
        else
            r->ended = true;
    }
    row->fields = fields_of(r);
    row->plain = r->csv ? raw_csv_plain(r->csv) : NULL;
    row->line = line_number(r);
    row->offset = r->offset;
    return ST_OK;
}

static void locate(const void *self, size_t i, uint64_t *line, uint64_t *column)
{
    const struct text_rows *r = self;
    *line = line_number(r);
    *column = 0;
    if (!r->csv && fields_of(r)[i].n == 0) return;
    size_t offset = r->json     ? raw_json_offset(r->json, i)
                    : r->sparse ? raw_sparse_offset(r->sparse, i)
                    : r->csv    ? raw_csv_offset(r->csv, i)
                                : raw_slot_offset(r->slot, i);
    locate_offset(r, offset, line, column);
}

static struct text peek(void *self, size_t i)
{
    const struct text_rows *r = self;
    return r->csv ? raw_csv_peek(r->csv, r->lines, i) : (struct text){0};
}

static double done(const void *self)
{
    const struct text_rows *r = self;
    if (r->ended || r->bounds.end <= r->bounds.begin) return 1;
    double bytes = source_lines_progress(r->lines) - (double)r->bounds.begin;
    return fmin(1, bytes / (double)(r->bounds.end - r->bounds.begin));
}

/* Extends the hash of a file's byte range by the bytes that follow the range, as many as the longest possible record
 * has. It is needed if a stray quote has made the parser read beyond the range's end, since the range's rows then
 * depend on those bytes too. */
static enum status hash_overrun(struct text_rows *r, struct source_hash *hash, struct error *err)
{
    const struct raw_bounds after = {
        .begin = r->bounds.end, .end = r->bounds.end + SOURCE_LINE_MAX + 1, .header = *hash};
    return hash_file(source_lines_file(r->lines), &after, hash, err);
}

static enum status hash_read(struct text_rows *r, struct source_hash *hash, struct error *err)
{
    TRY(end_hash(source_lines_file(r->lines), r->whole ? NULL : &r->bounds, hash, err));
    return source_lines_overran(r->lines) ? hash_overrun(r, hash, err) : ST_OK;
}

static enum status finish(void *self, struct raw_range_end *out, struct error *err)
{
    struct text_rows *r = self;
    assert(r->lines && r->ended);
    *out = (struct raw_range_end){.lines = r->lines_before + source_lines_count(r->lines),
                                  .cut = !r->whole && source_lines_offset(r->lines) != r->bounds.end};
    if (r->converted) {
        out->hash = r->converted->hash;
    } else {
        if (r->hashed) TRY(hash_read(r, &out->hash, err));
        TRY(source_guard_check(&r->guard, r->path, err));
    }
    close_lines(r);
    return ST_OK;
}

/* ---- column names ---- */

static enum status header_names(struct text_rows *r, struct raw_names *out, struct error *err)
{
    for (size_t i = 0; i < r->spec.n_files; i++) {
        TRY(open_lines(r, r->spec.files[i], err));
        TRY(read_header(r, false, err));
        if (!r->ended) return raw_csv_names(r->csv, out, err);
    }
    return error_set(err, ST_NOINPUT, "%s: the file is empty, but a header line is expected", r->spec.files[0]);
}

/* Reads up to n rows from the start of the source. *file is that of the last one. */
static enum status read_start(struct text_rows *r, size_t n, size_t *file, struct error *err)
{
    for (*file = 0; *file < r->spec.n_files; ++*file) {
        const struct raw_range whole = {.file = *file, .end = UINT64_MAX};
        struct raw_row row;
        TRY(take(r, r->spec.files[*file], &whole, err));
        do TRY(next(r, &row, err));
        while (row.fields && --n);
        if (!n) break;
    }
    return ST_OK;
}

/* Collects column names from the first rows of some files after `first`, evenly spaced up to the last, since a log
 * may gain a field on a later day. A file without rows is replaced by the one before it. */
static enum status read_later_files(struct text_rows *r, size_t first, struct error *err)
{
    size_t n_later = first < r->spec.n_files ? r->spec.n_files - 1 - first : 0;
    /* With a command only one later file is read, since it would have to run for each. */
    size_t most = r->source->command.n ? 1 : LATER_FILES, done = first;
    size_t n = n_later < most ? n_later : most;
    for (size_t i = 1; i <= n; i++) {
        size_t chosen = first + i * n_later / n, rows = 0;
        for (size_t file = chosen; file > done && !rows; file--) {
            const struct raw_range whole = {.file = file, .end = UINT64_MAX};
            struct raw_row row;
            TRY(take(r, r->spec.files[file], &whole, err));
            do TRY(next(r, &row, err));
            while (row.fields && ++rows < LATER_ROWS);
        }
        done = chosen;
    }
    return ST_OK;
}

/* Adds the source's column names to `out`. CSV has them in its header. For other formats, the names that the
 * configuration lists come first, whether or not the rows have them, and then those found in the first rows. */
static enum status names(void *self, struct raw_names *out, struct error *err)
{
    struct text_rows *r = self;
    if (r->csv) return header_names(r, out, err);
    const struct list_cfg *fixed = r->slot ? &r->spec.want->slot->fixed : &r->source->columns;
    const char *const *listed = fixed->v;
    size_t n = fixed->n, index;
    if (r->sparse) listed = raw_sparse_plain(r->source, &n);
    for (size_t i = 0; i < n; i++) TRY(raw_names_add(out, raw_text_of(listed[i]), &index, err));
    TRY(read_start(r, NAMES_FROM_ROWS, &index, err));
    return r->json ? read_later_files(r, index, err) : ST_OK;
}

/* ---- instances ---- */

static enum status find_first_row(struct text_rows *r, struct error *err)
{
    struct first_row *first = &r->first;
    bool can_seek;
    TRY(read_start(r, 1, &first->file, err));
    first->exists = first->file < r->spec.n_files;
    if (!first->exists) return ST_OK;
    first->number = raw_csv_number(r->csv);
    TRY(source_lines_can_seek(r->lines, &can_seek, err));
    if (can_seek) first->offset = source_lines_offset(r->lines);
    return ST_OK;
}

/* Copies what is known of the source's first row from `origin`, the reader from which this one was made. If that
 * does not know it yet, the row is read now and stored there, so that it is read once and not by each of maybe
 * thousands of readers. */
static enum status share_first_row(struct text_rows *r, struct text_rows *origin, struct error *err)
{
    if (!origin->first.known) {
        const struct raw_kind_spec spec = r->spec;
        struct bad_rows ignored = {.max = INFINITY};
        r->spec.bad = &ignored;
        r->spec.by_range = false;
        enum status st = find_first_row(r, err);
        r->spec = spec;
        close_lines(r);
        origin->first = r->first;
        origin->first.known = st == ST_OK;
        TRY(st);
    }
    r->first = origin->first;
    return ST_OK;
}

static enum status create_csv(struct text_rows *r, struct error *err)
{
    struct text_rows *origin = r->spec.origin;
    TRY(raw_csv_create(r->spec.want, &r->csv, err));
    if (!origin) return ST_OK;
    pthread_mutex_lock(&origin->lock);
    enum status st = share_first_row(r, origin, err);
    pthread_mutex_unlock(&origin->lock);
    return st;
}

static enum status create(const struct raw_kind_spec *spec, void **self, struct error *err)
{
    const struct raw_wanted *want = spec->want;
    struct text_rows *r = *self = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "raw reader", sizeof *r);
    pthread_mutex_init(&r->lock, NULL);
    r->spec = *spec;
    r->source = want->source;
    r->ended = true;
    enum source_format format = r->source->format;
    if (!source_names_values(format)) return create_csv(r, err);
    return format == SOURCE_SLOT    ? raw_slot_create(want, &r->slot, err)
           : format == SOURCE_JSONL ? raw_json_create(want, &r->json, err)
                                    : raw_sparse_create(want, &r->sparse, err);
}

static void destroy(void *self)
{
    struct text_rows *r = self;
    close_lines(r);
    raw_csv_destroy(r->csv);
    raw_slot_destroy(r->slot);
    raw_json_destroy(r->json);
    raw_sparse_destroy(r->sparse);
    pthread_mutex_destroy(&r->lock);
    mem_free(r);
}

struct raw_slot *raw_text_rows_slot(void *self)
{
    return ((struct text_rows *)self)->slot;
}

const char *raw_text_rows_delimiter(const void *self)
{
    return raw_csv_delimiter(((const struct text_rows *)self)->csv);
}

const struct raw_kind raw_text_kind = {.split = split,
                                       .expect = expect,
                                       .hash = hash,
                                       .create = create,
                                       .destroy = destroy,
                                       .names = names,
                                       .take = take,
                                       .next = next,
                                       .locate = locate,
                                       .peek = peek,
                                       .done = done,
                                       .finish = finish};
