/* The rows of a source: its files one after another, or the ranges that it is given. */
#include "data/raw/raw_reader.h"

#include <math.h>

#include "common/base/mem.h"
#include "data/raw/convert/raw_items.h"
#include "data/raw/format/raw_text_rows.h"
#include "data/raw/raw_path.h"
#include "data/raw/raw_spelling.h"

enum { FILES_AHEAD = 8, EXPECTED_BYTES = 1 << 20 }; /* that a store fetches before they are read */

struct raw_reader {
    /* A shared reader borrows these five from the one that it was made from. */
    struct raw_wanted want; /* without partition columns */
    struct raw_form form;
    const char **files;
    enum column_use *uses; /* of want */
    struct column_kind *kinds;

    struct raw_kind_spec spec;
    const struct raw_kind *kind;
    void *rows;                     /* the kind's instance */
    struct raw_path_columns *paths; /* NULL: the files have all columns */
    struct raw_spelling *spelling;  /* NULL: all files are read as configured */
    size_t next_file;
    struct raw_range range;
    struct raw_row row;
};

bool raw_wanted_present(const struct raw_wanted *want, size_t i, struct text *t)
{
    const struct field_form form = raw_wanted_form(want, i);
    return field_text_is_present(&form, t);
}

static enum status refuse_mixed_markers(struct error *err)
{
    error_set(err, ST_USAGE, "only some of the files are those of data.eval, which has its own `missing`");
    return error_hint(err, ST_USAGE, "score them apart, or give the list of all with --set data.eval.missing=...");
}

static enum status open_files(struct raw_reader *r, const struct raw_wanted *want,
                              struct error *err)
{
    size_t n;
    if (want->source->named.mixes_markers) return refuse_mixed_markers(err);
    TRY(raw_expand(want->source, &r->files, &n, err));
    for (size_t i = 0; want->last_file_first && i < n / 2; i++) {
        const char *earlier = r->files[i];
        r->files[i] = r->files[n - 1 - i];
        r->files[n - 1 - i] = earlier;
    }
    TRY(raw_convert_form(want->source, r->files, n, &r->form, err));
    struct raw_wanted all = *want;
    all.source = &r->form.source;
    TRY(raw_path_split(&all, r->files, n, &r->want, &r->paths, err));
    r->want.kinds = r->kinds = mem_array(r->want.n + 1, sizeof *r->kinds);
    if (!r->kinds) return mem_error(err, "columns", r->want.n * sizeof *r->kinds);
    TRY(column_kinds(want->source, r->want.names, r->want.n, r->kinds, err));
    r->spec.want = &r->want;
    r->spec.form = &r->form;
    r->spec.files = r->files;
    r->spec.n_files = n;
    return raw_spelling_open(&r->spec, NULL, &r->spelling, err);
}

/* Completes a reader, or closes it if `st` is a failure. */
static enum status create_rows(struct raw_reader *r, enum status st, struct bad_rows *bad,
                               struct raw_reader **out, struct error *err)
{
    if (st == ST_OK) {
        r->spec.bad = bad;
        r->row.range = &r->range;
        r->kind = raw_kind_of(r->spec.form);
        st = r->kind->create(&r->spec, &r->rows, err);
    }
    if (st == ST_OK)
        *out = r;
    else
        raw_reader_close(r);
    return st;
}

enum status raw_reader_open(const struct raw_wanted *want, struct bad_rows *bad,
                            struct raw_reader **out, struct error *err)
{
    struct raw_reader *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "raw reader", sizeof *r);
    return create_rows(r, open_files(r, want, err), bad, out, err);
}

enum status raw_reader_set_uses(struct raw_reader *r, const enum column_use *uses, size_t n,
                                struct error *err)
{
    mem_free(r->uses);
    r->want.uses = r->uses = mem_zeroed(n + 1, sizeof *r->uses);
    if (!r->uses) return mem_error(err, "columns", n * sizeof *r->uses);
    for (size_t i = 0; i < n; i++) {
        size_t index = r->paths ? raw_path_index(r->paths, i) : i;
        if (index != SIZE_MAX) r->uses[index] = uses[i];
    }
    return ST_OK;
}

void raw_reader_allow_plain(struct raw_reader *r)
{
    r->want.plain = !r->paths;
}

enum status raw_reader_share(const struct raw_reader *from, struct bad_rows *bad,
                             struct raw_reader **out, struct error *err)
{
    struct raw_reader *r = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "raw reader", sizeof *r);
    r->spec = from->spec;
    r->spec.by_range = true;
    r->spec.origin = from->spec.origin ? from->spec.origin : from->rows;
    r->next_file = r->spec.n_files;
    enum status st = raw_path_share(from->paths, &r->paths, err);
    if (st == ST_OK) st = raw_spelling_open(&r->spec, from->spelling, &r->spelling, err);
    return create_rows(r, st, bad, out, err);
}

void raw_reader_close(struct raw_reader *r)
{
    if (!r) return;
    if (r->rows) r->kind->destroy(r->rows);
    raw_spelling_close(r->spelling);
    raw_path_close(r->paths);
    mem_free(r->kinds);
    mem_free(r->files);
    mem_free(r->uses);
    mem_free(r);
}

enum status raw_reader_take(struct raw_reader *r, const char *path,
                            const struct raw_range *range, struct error *err)
{
    r->range = *range;
    r->row.file = path;
    if (r->paths) raw_path_begin(r->paths, path);
    if (r->spelling) raw_spelling_begin(r->spelling, r->rows);
    return r->kind->take(r->rows, path, &r->range, err);
}

double raw_reader_done(const struct raw_reader *r)
{
    return r->kind->done(r->rows);
}

enum status raw_reader_finish(struct raw_reader *r, struct raw_range_end *out,
                              struct error *err)
{
    return r->kind->finish(r->rows, out, err);
}

enum status raw_reader_next(struct raw_reader *r, bool *got, struct error *err)
{
    *got = false;
    for (;;) {
        if (r->row.file) TRY(r->kind->next(r->rows, &r->row, err));
        if (r->row.fields) break;
        if (r->next_file == r->spec.n_files) return ST_OK;
        const struct raw_range whole = {.file = r->next_file++, .end = UINT64_MAX};
        /* Not before the second file, since many readers want only the first rows. */
        for (size_t i = 1; whole.file && i <= FILES_AHEAD && whole.file + i < r->spec.n_files; i++)
            r->kind->expect(r->files[whole.file + i], &whole, EXPECTED_BYTES);
        TRY(raw_reader_take(r, r->files[whole.file], &whole, err));
    }
    if (r->spelling) TRY(raw_spelling_translate(r->spelling, &r->row, err));
    if (r->paths) {
        raw_path_row(r->paths, r->row.fields);
        r->row.fields = raw_path_fields(r->paths);
    }
    *got = true;
    return ST_OK;
}

enum status raw_reader_names(const struct raw_wanted *want, struct raw_names *out,
                             struct error *err)
{
    struct raw_wanted nothing = {
        .source = want->source, .slot = want->slot, .collect = out};
    struct bad_rows ignored = {.max = INFINITY};
    struct raw_reader *r = NULL;
    TRY(raw_reader_open(&nothing, &ignored, &r, err));
    enum status st = r->kind->names(r->rows, out, err);
    raw_reader_close(r);
    return st;
}

const struct raw_row *raw_reader_row(const struct raw_reader *r)
{
    return &r->row;
}

const struct raw_field *raw_reader_fields(const struct raw_reader *r)
{
    return r->row.fields;
}

const char *raw_reader_file(const struct raw_reader *r)
{
    return r->row.file;
}

uint64_t raw_reader_line(const struct raw_reader *r)
{
    return r->row.line;
}

void raw_reader_place(const struct raw_reader *r, size_t i, uint64_t *line,
                      uint64_t *column)
{
    *line = r->row.line;
    *column = 0;
    if (r->paths) i = raw_path_index(r->paths, i);
    if (i != SIZE_MAX) r->kind->locate(r->rows, i, line, column);
}

struct text raw_reader_written(const struct raw_reader *r, size_t i)
{
    if (r->paths) i = raw_path_index(r->paths, i);
    if (i == SIZE_MAX) return (struct text){0};
    const struct text exact = r->kind->exact ? r->kind->exact(r->rows, i) : (struct text){0};
    return exact.s || !r->spelling ? exact : raw_spelling_written(r->spelling, i);
}

struct text raw_reader_peek(const struct raw_reader *r, size_t i)
{
    if (r->paths) i = raw_path_index(r->paths, i);
    return i != SIZE_MAX && r->kind->peek ? r->kind->peek(r->rows, i) : (struct text){0};
}

void raw_reader_add_bad(const struct raw_reader *r, struct bad_rows *bad, uint64_t line,
                        uint64_t column, const char *why, struct text excerpt)
{
    const struct source_cfg *rows = r->spec.form->rows;
    if (rows->items.given && bad->n_shown < BAD_ROWS_SHOWN) {
        line = raw_items_origin(rows, r->row.file, line);
        column = 0;
    }
    bad_rows_add_after(bad, r->row.file, r->row.offset, line, column, why, excerpt);
}

void raw_reader_progress(const struct raw_reader *r, uint64_t *done, uint64_t *total)
{
    *done = *total = 0;
    for (size_t i = 0; i < r->spec.n_files; i++) {
        uint64_t bytes = raw_convert_bytes(&r->spec.form->source, r->spec.files[i]);
        *total += bytes;
        if (i + 1 < r->next_file) *done += bytes;
        if (i + 1 == r->next_file) *done += (uint64_t)(raw_reader_done(r) * (double)bytes);
    }
}

struct raw_slot *raw_reader_slot(const struct raw_reader *r)
{
    return r->kind == &raw_text_kind ? raw_text_rows_slot(r->rows) : NULL;
}
