#include "data/prepared/fit/pass_ranges.h"

#include "data/feature/number_ranges.h"
#include "data/prepared/read/cursor.h"

/* Whether some value of the column's dictionary lies outside the range. Rows that are not selected have values too. */
static bool may_widen(const struct column *c, const struct fit_column *fitted, const double *range)
{
    bool is_outside = false;
    for (size_t v = 0; v < c->n_values; v++) {
        const double x = isnan(c->numbers[v * c->stride]) ? fitted->default_value : (double)c->numbers[v * c->stride];
        is_outside |= x < range[0] || x > range[1];
    }
    return is_outside;
}

static enum status widen_to_slice(void *fit, const struct page_slice *s, UNUSED struct error *err)
{
    struct fit *f = fit;
    for (size_t k = 0; k < f->schema->n_dense; k++) {
        const struct column *c = &s->page->columns[s->page->layout->numbers + k];
        if (!f->columns[k].has_range || !may_widen(c, &f->columns[k], f->ranges[k])) continue;
        double low = INFINITY, high = -INFINITY;
        for (size_t i = 0; i < s->n; i++) {
            const float raw = column_number(c, s->rows[i]);
            const double x = isnan(raw) ? f->columns[k].default_value : (double)raw;
            low = x < low ? x : low;
            high = x > high ? x : high;
        }
        number_ranges_widen(f, k, low, high);
    }
    return ST_OK;
}

enum status pass_ranges_widen(const struct dataset *pass, struct fit *fit, struct error *err)
{
    struct cursor *c;
    bool has_any = false;
    for (size_t k = 0; k < fit->schema->n_dense; k++) has_any |= fit->columns[k].has_range;
    if (!has_any) return ST_OK;
    TRY(cursor_open(pass, &c, err));
    const enum status st = cursor_walk(c, NULL, 0, dataset_rows(pass), widen_to_slice, fit, err);
    cursor_close(c);
    return st;
}
