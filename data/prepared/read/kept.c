/* Gives the texts of kept columns by row number, both of accepted rows and of the bad ones that
 * were *skipped*, and the values of expressions over these columns. */
#include "data/prepared/read/kept.h"

#include "common/base/text/nearest.h"
#include "data/prepared/read/cursor.h"
#include "data/raw/parquet/exact_value.h"

/* Returns the index of a raw column among those that are kept as text, or SIZE_MAX. It may have been requested in
 * other capitals (known_spelling()). */
static size_t find_kept(const struct layout *l, const char *column)
{
    size_t kept = layout_kept(l, column);
    for (size_t i = 0; kept == SIZE_MAX && i < l->n_kept; i++)
        if (!nearest_compare(l->kept[i].name, column, SIZE_MAX)) kept = i;
    return kept;
}

static const char missing[] = "";

/* Returns a kept column's text in a cell of the loaded page. A missing value gives the text `missing`, which callers
 * can tell from an empty one by its address. */
static struct text text_at(const struct cursor *c, size_t kept, size_t cell)
{
    const struct column *column = &c->page.columns[c->page.layout->texts + kept];
    struct text t = column_text(column, column_code(column, cell));
    return t.s ? t : (struct text){missing, 0};
}

/* Returns a cell's text as it was written in the raw file, before its decimal sign or date format was converted. If
 * the cached page does not store that form, it returns the converted text. */
static struct text written_at(const struct kept_reader *r, size_t kept, size_t cell)
{
    const struct cursor *c = r->cursor;
    const struct layout *l = c->page.layout;
    const bool has_written = kept + 1 < l->n_kept && l->kept[kept + 1].as_written;
    const struct text t = text_at(c, kept + has_written, cell);
    return t.n && (r->gives_exact || !exact_value_is(t)) ? t : text_at(c, kept, cell);
}

static enum status need_cursor(struct kept_reader *r, struct error *err)
{
    return r->cursor ? ST_OK : cursor_open(r->data, &r->cursor, err);
}

void kept_close(struct kept_reader *r)
{
    cursor_close(r->cursor);
    r->cursor = NULL;
}

static enum status read_cell(struct kept_reader *r, const char *column, uint64_t row, bool as_written, struct text *out,
                             struct error *err)
{
    size_t kept = find_kept(&r->data->inputs.layout, column);
    if (kept == SIZE_MAX)
        return error_set(err, ST_INTERNAL, "column \"%s\" is not stored in the prepared data", column);
    TRY(need_cursor(r, err));
    struct cursor *c = r->cursor;
    TRY(cursor_seek(c, row, err));
    *out = as_written ? written_at(r, kept, row - c->first_row) : text_at(c, kept, row - c->first_row);
    return ST_OK;
}

enum status kept_text(struct kept_reader *r, const char *column, uint64_t row, struct text *out, struct error *err)
{
    return read_cell(r, column, row, true, out, err);
}

enum status kept_values(struct kept_reader *r, const char *const *columns, size_t n, uint64_t row, struct text *out,
                        struct error *err)
{
    for (size_t i = 0; i < n; i++) {
        TRY(read_cell(r, columns[i], row, false, &out[i], err));
        if (out[i].s == missing) out[i].s = NULL;
    }
    return ST_OK;
}

size_t dataset_skipped(const struct dataset *d)
{
    /* d->segments has an extra entry at its end, whose first bad row is the total number of bad rows. */
    return d->segments[d->n_segments].first_skipped;
}

enum status kept_skipped_before(struct kept_reader *r, uint64_t row, size_t *out, struct error *err)
{
    TRY(need_cursor(r, err));
    struct cursor *c = r->cursor;
    TRY(cursor_seek(c, row, err));
    size_t low = 0;
    for (size_t high = c->page.n_skipped; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (c->first_row + c->page.skipped[middle] <= row)
            low = middle + 1;
        else
            high = middle;
    }
    *out = c->first_skipped + low;
    return ST_OK;
}

enum status kept_skipped_text(struct kept_reader *r, const char *column, size_t i, struct text *out, struct error *err)
{
    const size_t kept = find_kept(&r->data->inputs.layout, column);
    *out = (struct text){"", 0};
    if (kept == SIZE_MAX) return ST_OK;
    TRY(need_cursor(r, err));
    struct cursor *c = r->cursor;
    TRY(cursor_seek_skipped(c, i, err));
    /* In a page, the texts of the skipped rows follow those of the accepted ones. */
    *out = written_at(r, kept, c->page.n_rows + i - c->first_skipped);
    return ST_OK;
}

struct row_values {
    struct cursor *cursor;
    struct row_expr expr;
    uint64_t first_row; /* the first row of the page that `expr` has; UINT64_MAX: no page */
};

enum status row_values_open(const struct dataset *d, const struct text_cfg *expr, const char *what,
                            struct row_values **out, struct error *err)
{
    struct row_values *v = mem_zeroed(1, sizeof *v);
    if (!v) return mem_error(err, what, sizeof *v);
    v->first_row = UINT64_MAX;
    enum status st = row_expr_open(&d->inputs.layout, expr, what, &v->expr, err);
    if (st == ST_OK) st = cursor_open(d, &v->cursor, err);
    if (st == ST_OK)
        *out = v;
    else
        row_values_close(v);
    return st;
}

void row_values_close(struct row_values *v)
{
    if (!v) return;
    cursor_close(v->cursor);
    row_expr_close(&v->expr);
    mem_free(v);
}

enum status row_values_text(struct row_values *v, uint64_t row, struct text *out, struct error *err)
{
    TRY(cursor_seek(v->cursor, row, err));
    if (v->first_row != v->cursor->first_row) row_expr_begin(&v->expr, &v->cursor->page);
    v->first_row = v->cursor->first_row;
    return row_expr_text(&v->expr, row - v->first_row, out, err);
}
