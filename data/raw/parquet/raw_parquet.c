/* Splits Parquet files into ranges, and reads the rows of a range. */
#include "data/raw/parquet/raw_parquet.h"

#include "common/base/mem.h"
#include "common/base/read_warnings.h"
#include "common/base/text/raw_text.h"
#include "common/config/source_settings.h"
#include "data/feature/task_columns.h"
#include "data/raw/parquet/arrow_datum.h"
#include "data/raw/parquet/arrow_rows.h"
#include "data/raw/parquet/parquet_file.h"
#include "data/raw/raw_path.h"

enum {
    SPREAD_FILES = 48, /* evenly spaced files whose column names are read */
    LAST_FILES = 16,   /* last files whose names are read, since new columns appear there */
    KEYS_FROM_ROWS = 10000,
    KEYS_FROM_LATER_ROWS = 256 /* rows of each further file that are sampled for map keys */
};

struct parquet_rows {
    struct raw_kind_spec spec;
    struct parquet_file file;
    struct arrow_rows *rows;
    const char *path;
    const struct arrow_column *root; /* of the current batch */
    size_t next, n;                  /* the batch's next row, and its number of rows */
    uint64_t given;                  /* rows of the range so far, including bad ones */
};

/* ---- ranges ---- */

static enum status open_groups(struct parquet_file *f, const char *path, const struct raw_range *range,
                               struct error *err)
{
    const struct parquet_selection groups = {range->begin, range->end, .only_groups = true};
    return parquet_file_open(f, path, &groups, err);
}

/* Splits a file into ranges of about `size` bytes. A range ends with the row group that brings it nearest to that. */
static enum status add_ranges(const struct parquet_file *f, const struct raw_range *whole, uint64_t size,
                              struct raw_range_list *out, struct error *err)
{
    struct raw_range range = {.file = whole->file, .parquet = true};
    for (size_t i = 0; i < f->n_groups; i++) {
        const struct parquet_group *g = &f->groups[i];
        range.bytes += g->end - g->begin;
        if (i + 1 < f->n_groups && range.bytes + (g[1].end - g[1].begin) / 2 <= size) continue;
        if (!range.begin && i + 1 == f->n_groups) break;
        range.end = i + 1;
        TRY(raw_range_list_add(out, &range, err));
        range = (struct raw_range){.file = whole->file, .begin = i + 1, .parquet = true};
    }
    if (range.begin) return ST_OK;
    range = *whole;
    return raw_range_list_add(out, &range, err);
}

static enum status split(const struct raw_form *form, const char *path, const struct raw_range *whole,
                         uint64_t range_bytes, struct raw_range_list *out, struct error *err)
{
    struct parquet_file f = {0};
    TRY(raw_convert_check(form, path, err));
    enum status st = whole->bytes > range_bytes ? open_groups(&f, path, whole, err) : ST_OK;
    if (st == ST_OK) st = add_ranges(&f, whole, range_bytes, out, err);
    parquet_file_close(&f);
    return st;
}

static enum status hash(const struct raw_form *form UNUSED, const char *path, const struct raw_range *range,
                        struct source_hash *out, struct error *err)
{
    struct parquet_file f = {0};
    enum status st = open_groups(&f, path, range, err);
    if (st == ST_OK) st = parquet_file_hash(&f, out, err);
    parquet_file_close(&f);
    return st;
}

/* Prefetches only the ends of the file, since only the decoder knows where the columns are. */
static void expect(const char *path, UNUSED const struct raw_range *range, UNUSED uint64_t bytes)
{
    parquet_sparse_expect(path);
}

/* ---- readers ---- */

static enum status create(const struct raw_kind_spec *spec, void **self, struct error *err)
{
    struct parquet_rows *r = *self = mem_zeroed(1, sizeof *r);
    if (!r) return mem_error(err, "Parquet reader", sizeof *r);
    r->spec = *spec;
    return arrow_rows_create(spec->want, &r->rows, err);
}

static void destroy(void *self)
{
    struct parquet_rows *r = self;
    parquet_file_close(&r->file);
    arrow_rows_destroy(r->rows);
    mem_free(r);
}

static enum status open_sample(struct parquet_file *f, const char *path, uint64_t rows, struct error *err)
{
    const struct parquet_selection sample = {.end = UINT64_MAX, .sample = rows};
    return parquet_file_open(f, path, &sample, err);
}

static enum status add_names(struct parquet_rows *r, const char *path, uint64_t *rows, struct raw_names *out,
                             struct error *err)
{
    TRY(raw_convert_check(r->spec.form, path, err));
    TRY(open_sample(&r->file, path, *rows < KEYS_FROM_ROWS ? KEYS_FROM_ROWS : KEYS_FROM_LATER_ROWS, err));
    for (const struct arrow_batch *batch;; *rows += batch->columns->n) {
        TRY(parquet_file_next(&r->file, &batch, err));
        if (!batch) return ST_OK;
        TRY(arrow_rows_names(r->rows, batch, out, err));
    }
}

bool raw_parquet_names_are_complete(size_t n_files)
{
    return n_files <= SPREAD_FILES + LAST_FILES;
}

static bool has_all(const struct raw_names *found, const struct list_cfg *sought)
{
    for (size_t i = 0; i < sought->n; i++)
        if (raw_names_find(found, raw_text_of(sought->v[i])) == SIZE_MAX) return false;
    return true;
}

/* Whether the names of columns are read from file i of n. */
static bool is_sampled(size_t i, size_t n)
{
    return raw_parquet_names_are_complete(n) || i % (n / SPREAD_FILES + 1) == 0 || i + LAST_FILES >= n;
}

static enum status names(void *self, struct raw_names *out, struct error *err)
{
    struct parquet_rows *r = self;
    size_t n = r->spec.n_files;
    uint64_t rows = 0;
    for (size_t i = 0; i < n; i++)
        if (is_sampled(i, n)) parquet_sparse_expect(r->spec.files[i]);
    for (size_t i = 0; i < n; i++)
        if (is_sampled(i, n) || !out->n) TRY(add_names(r, r->spec.files[i], &rows, out, err));
    if (raw_parquet_names_are_complete(n)) return ST_OK;
    for (size_t i = 0; i < n && !has_all(out, &r->spec.want->source->columns); i++)
        TRY(add_names(r, r->spec.files[i], &rows, out, err));
    return ST_OK;
}

static enum status take(void *self, const char *path, const struct raw_range *range, struct error *err)
{
    struct parquet_rows *r = self;
    const struct parquet_selection wanted = {range->begin, range->end, r->spec.want->names,
                                             .n_columns = r->spec.want->n,
                                             .marks_empty = source_skips_null_rows(r->spec.want->source)};
    r->path = path;
    r->next = r->n = r->given = 0;
    TRY(raw_convert_check(r->spec.form, path, err));
    return parquet_file_open(&r->file, path, &wanted, err);
}

/* Warns of a wanted column that the file lacks. It may have been added on a later day, but also renamed. One line is
 * enough for a process, however many files and threads it has. */
static enum status warn_of_absent_column(const struct parquet_rows *r, struct error *err)
{
    const struct source_cfg *source = r->spec.want->source;
    struct list_cfg absent = {.v = mem_array(r->spec.want->n + 1, sizeof *absent.v)};
    if (!absent.v) return mem_error(err, "columns", r->spec.want->n);
    absent.n = arrow_rows_absent(r->rows, absent.v);
    for (size_t i = 0; i < absent.n; i++) {
        if (task_columns_may_come_later(source->settings, absent.v[i], &absent)) continue;
        if (task_columns_is_retired(source, absent.v[i])) continue;
        read_warn((struct read_warning){.path = r->path},
                  WARNED_PATH " has no column '%s': its values are missing in all rows without it", absent.v[i]);
        break;
    }
    mem_free(absent.v);
    return ST_OK;
}

/* Reads and binds the next batch with rows. Afterwards r->n is 0 only at the end of the range. */
static enum status next_batch(struct parquet_rows *r, struct error *err)
{
    const struct arrow_batch *batch;
    r->next = r->n = 0;
    do TRY(parquet_file_next(&r->file, &batch, err));
    while (batch && !batch->columns->n);
    if (!batch) return ST_OK;
    enum status st = arrow_rows_bind(r->rows, batch, err);
    if (st != ST_OK) return error_wrap(err, st, "%s", r->path);
    if (!r->given) TRY(warn_of_absent_column(r, err));
    r->root = batch->columns;
    r->n = r->root->n;
    return ST_OK;
}

/* Whether a row is skipped because all its columns are null. For Parquet the decoder marks such rows, since only it
 * sees the columns that are not read. A stored data frame has all columns, so they are tested here, and NaN counts
 * as null, as in pandas. */
static bool is_skipped(const struct parquet_rows *r, size_t row)
{
    if (!r->file.is_frame || !source_skips_null_rows(r->spec.want->source)) return !arrow_is_valid(r->root, row);
    for (size_t k = 0; k < r->root->n_children; k++) {
        const struct arrow_value v = arrow_at(&r->root->children[k], row);
        if (v.column && (v.column->type != ARROW_FLOAT || !isnan(arrow_float(v)))) return false;
    }
    return true;
}

static enum status next(void *self, struct raw_row *row, struct error *err)
{
    struct parquet_rows *r = self;
    row->fields = NULL;
    row->offset = 0;
    for (;;) {
        struct raw_fault fault;
        if (r->next == r->n) TRY(next_batch(r, err));
        if (!r->n) return ST_OK;
        row->line = r->file.rows_before + ++r->given;
        const size_t i = r->next++;
        if (is_skipped(r, i)) continue;
        TRY(arrow_rows_get(r->rows, i, &row->fields, &fault, err));
        if (row->fields) return ST_OK;
        bad_rows_add(r->spec.bad, r->path, row->line, 0, fault.why, fault.excerpt);
        TRY(bad_rows_check(r->spec.bad, false, err));
    }
}

static void locate(const void *self, size_t i UNUSED, uint64_t *line, uint64_t *column)
{
    const struct parquet_rows *r = self;
    *line = r->file.rows_before + r->given;
    *column = 0;
}

static struct text exact(void *self, size_t i)
{
    struct parquet_rows *r = self;
    return r->file.is_frame ? (struct text){0} : arrow_rows_exact(r->rows, r->next - 1, i);
}

static double done(const void *self)
{
    const struct parquet_rows *r = self;
    return r->given < r->file.rows ? (double)r->given / (double)r->file.rows : 1;
}

static enum status finish(void *self, struct raw_range_end *out, struct error *err)
{
    struct parquet_rows *r = self;
    *out = (struct raw_range_end){.lines = r->given};
    return parquet_file_hash(&r->file, &out->hash, err);
}

const struct raw_kind raw_parquet_kind = {.split = split,
                                          .expect = expect,
                                          .hash = hash,
                                          .create = create,
                                          .destroy = destroy,
                                          .names = names,
                                          .take = take,
                                          .next = next,
                                          .locate = locate,
                                          .exact = exact,
                                          .done = done,
                                          .finish = finish};

/* ---- the types of columns ---- */

/* Lists the files of a source in *files (mem_free). *n is 0 unless they are Parquet files. */
static enum status list_files(const struct source_cfg *source, struct raw_form *form, const char ***files, size_t *n,
                              struct error *err)
{
    TRY(raw_expand(source, files, n, err));
    const enum status st = raw_convert_form(source, *files, *n, form, err);
    if (st != ST_OK) mem_free((void *)*files);
    if (st == ST_OK && !form->parquet) *n = 0;
    return st;
}

/* Appends the value that each column has in the names of a file's folders, in hexadecimal digits and with a comma. */
static void put_folders(const char *file, const char *const *names, size_t n_names, struct buffer *out)
{
    char value[RAW_PATH_TEXT];
    for (size_t i = 0; i < n_names; i++) {
        const int n = raw_path_value(file, names[i], value);
        for (int k = 0; k < n; k++) buffer_printf(out, "%02x", (unsigned char)value[k]);
        buffer_puts(out, ",");
    }
}

enum status raw_parquet_put_types(const struct source_cfg *source, const char *const *names, size_t n_names,
                                  struct buffer *out, struct error *err)
{
    struct buffer body = {0};
    const struct parquet_selection types = {.columns = names, .n_columns = n_names, .types = &body};
    struct parquet_file f = {0};
    struct raw_form form;
    const char **files;
    size_t n;
    TRY(list_files(source, &form, &files, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        buffer_clear(&body);
        st = raw_convert_check(&form, files[i], err);
        if (st == ST_OK) st = parquet_file_open(&f, files[i], &types, err);
        out->failed |= body.failed;
        if (st != ST_OK || !body.n) continue; /* a stored data frame has no types */
        put_folders(files[i], names, n_names, out);
        buffer_add(out, body.text, body.n);
    }
    buffer_close(&body);
    parquet_file_close(&f);
    mem_free((void *)files);
    return st;
}

/* ---- structs and maps ---- */

/* Adds the names of the structs and maps in `parent`. *name has the dotted name of that, with a dot at its end. */
static enum status add_nested(const struct arrow_column *parent, struct buffer *name, struct raw_names *out,
                              struct error *err)
{
    const size_t outer = name->n;
    for (const struct arrow_column *c = parent->children; c < parent->children + parent->n_children; c++) {
        size_t index;
        if (c->type != ARROW_STRUCT && c->type != ARROW_MAP) continue;
        name->n = outer;
        buffer_add(name, c->name.s, c->name.n);
        buffer_puts(name, ".");
        if (name->failed) return mem_error(err, "the names of columns", name->n);
        TRY(raw_names_add(out, (struct text){name->text, name->n - 1}, &index, err));
        if (c->type == ARROW_STRUCT) TRY(add_nested(c, name, out, err));
    }
    return ST_OK;
}

enum status raw_parquet_nested_names(const struct source_cfg *source, struct raw_names *out, struct error *err)
{
    struct parquet_file f = {0};
    struct buffer name = {0};
    struct raw_form form;
    const char **files;
    size_t n;
    TRY(list_files(source, &form, &files, &n, err));
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < n; i++) {
        const struct arrow_batch *batch = NULL;
        if (!is_sampled(i, n)) continue;
        buffer_clear(&name);
        st = open_sample(&f, files[i], 1, err);
        if (st == ST_OK) st = parquet_file_next(&f, &batch, err);
        if (st == ST_OK && batch) st = add_nested(batch->columns, &name, out, err);
    }
    buffer_close(&name);
    parquet_file_close(&f);
    mem_free((void *)files);
    return st;
}

/* ---- a sample for init ---- */

static enum status sample_file(struct parquet_file *f, struct arena *arena, size_t *left, struct buffer *out,
                               struct error *err)
{
    for (const struct arrow_batch *batch; *left;) {
        TRY(parquet_file_next(f, &batch, err));
        if (!batch) break;
        for (size_t i = 0; *left && i < batch->columns->n; i++, --*left) {
            arena_close(arena);
            const struct datum row = arrow_datum(&(struct arrow_reading){.arena = arena}, arrow_at(batch->columns, i));
            TRY(arena_status(arena, "first rows", err));
            if (row.kind != DATUM_MAP) continue;
            datum_put_json(NULL, &row, false, out);
            buffer_puts(out, "\n");
        }
    }
    return out->failed ? mem_error(err, "first rows", out->n) : ST_OK;
}

enum status raw_parquet_sample_maps(const char *const *files, size_t n_files, size_t n_rows, struct buffer *out,
                                    struct error *err)
{
    struct parquet_file f = {0};
    struct arena arena = {0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && n_rows && i < n_files && i < LAST_FILES; i++) {
        st = open_sample(&f, files[i], n_rows, err);
        if (st == ST_OK) st = sample_file(&f, &arena, &n_rows, out, err);
    }
    arena_close(&arena);
    parquet_file_close(&f);
    return st;
}
