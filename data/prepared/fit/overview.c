/* Collects the time span and the label sums of a data set (overview.h). The sums have no rounding errors, so they do
 * not depend on how the rows are divided among threads and workers. */
#include "data/prepared/fit/overview.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "data/feature/fit_impl.h"
#include "data/prepared/rows/page_labels.h"

size_t overview_bytes(size_t n_tasks)
{
    return sizeof(struct overview) + n_tasks * sizeof(struct overview_labels);
}

struct overview *overview_create(size_t n_tasks)
{
    struct overview *o = mem_zeroed(1, overview_bytes(n_tasks));
    if (o) *o = (struct overview){{INFINITY, -(double)INFINITY}, .n_tasks = n_tasks};
    return o;
}

/* Extends the period to include these times. NaN changes nothing. */
static void widen(struct row_times *t, double first, double last)
{
    if (first < t->first) t->first = first;
    if (last > t->last) t->last = last;
}

void overview_count(struct overview *o, const struct page_slice *rows, struct row_expr *time)
{
    for (size_t k = 0; k < o->n_tasks; k++) {
        const struct column *c = &rows->page->columns[rows->page->layout->labels + k];
        uint32_t counts[PAGE_ROWS];
        slice_count(rows, c, counts);
        for (size_t i = 0; rows->page->layout->schema->plan->tasks[k].weight.expr && i < rows->n; i++)
            counts[column_code(c, rows->rows[i])] -= isnan(page_label(rows->page, k, rows->rows[i])) != 0;
        for (size_t v = 0; v < c->n_values; v++) {
            if (!counts[v] || isnan(c->numbers[v])) continue;
            o->labels[k].n += counts[v];
            exact_sum_add(&o->labels[k].sum, (double)c->numbers[v], counts[v]);
        }
    }
    if (!time->expr) return;
    row_expr_watch(time);
    row_expr_begin(time, rows->page);
    for (size_t i = 0; i < rows->n; i++) {
        const double t = row_expr_time(time, rows->rows[i]);
        widen(&o->times, t, t);
    }
}

void overview_add_warning(struct overview *o, const char *line)
{
    if (strcmp(line, o->time_warning) > 0) snprintf(o->time_warning, sizeof o->time_warning, "%s", line);
}

void overview_merge(struct overview *to, const struct overview *more)
{
    overview_add_warning(to, more->time_warning);
    widen(&to->times, more->times.first, more->times.last);
    for (size_t k = 0; k < to->n_tasks; k++) {
        to->labels[k].n += more->labels[k].n;
        exact_sum_merge(&to->labels[k].sum, &more->labels[k].sum);
    }
}

const struct overview *overview_of(const struct fit *fit)
{
    return fit->overview;
}
