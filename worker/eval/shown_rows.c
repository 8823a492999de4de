/* Reads the item, time and labels of rows (shown_rows.h). Labels and weights come from batches, as in an evaluation.
 * Times and items come from the pages of parsed rows. */
#include "worker/eval/shown_rows.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#include "common/base/containers/key_sort.h"
#include "common/base/hash.h"
#include "common/base/order.h"
#include "common/base/smaller.h"
#include "data/feature/feature.h"
#include "data/feature/values/values.h"
#include "data/prepared/read/cursor.h"
#include "worker/eval/scorer.h"

#define WHAT "the items' rates"

enum { SURVEYED_ROWS = 32768, LONGEST_LIST_SECONDS = 3600 };

/* ---- visiting rows ---- */

struct visit {
    const struct batch *batch;
    const struct page *page;
    size_t row, cell; /* the row's index in the batch, and in its page of parsed rows */
    double time;      /* the row's time, or NaN */
};

struct visitor {
    const struct text_cfg *time;
    bool (*take)(void *arg, const struct visit *v); /* handles one row; returns false if memory is short */
    void *arg;
};

static enum status visit_batches(const struct visitor *to, struct scan *scan, struct cursor *c, struct row_expr *time,
                                 struct error *err)
{
    uint64_t page_start = UINT64_MAX;
    struct visit v = {.page = &c->page};
    for (;;) {
        TRY(dataset_check_stop(&c->d->spec, err));
        TRY(scan_next(scan, &v.batch, err));
        if (!v.batch) return ST_OK;
        for (v.row = 0; v.row < v.batch->n_rows; v.row++) {
            TRY(cursor_seek(c, v.batch->row[v.row], err));
            if (page_start != c->first_row) row_expr_begin(time, v.page);
            page_start = c->first_row;
            v.cell = v.batch->row[v.row] - page_start;
            v.time = row_expr_time(time, v.cell);
            if (!to->take(to->arg, &v)) return mem_error(err, WHAT, sizeof v);
        }
    }
}

/* Calls to->take for each of the data set's rows in the range `rows`. If the data set lacks a column that the time
 * expression reads, it visits no row, and that is no error. */
static enum status visit_rows(const struct visitor *to, struct dataset *d, const struct fit *fit, struct range rows,
                              struct error *err)
{
    struct row_expr time;
    struct scan *scan = NULL;
    struct cursor *cursor = NULL;
    enum status st = row_expr_open(&d->inputs.layout, to->time, "data.time", &time, err);
    bool lacks_time = st == ST_USAGE;
    if (st == ST_OK) st = scan_open(d, fit, rows.first, rows.end, SCORE_BLOCK, &scan, err);
    if (st == ST_OK) st = cursor_open(d, &cursor, err);
    if (st == ST_OK) st = visit_batches(to, scan, cursor, &time, err);
    cursor_close(cursor);
    scan_close(scan);
    row_expr_close(&time);
    return lacks_time ? ST_OK : st;
}

static uint64_t key_of(const struct visit *v, struct shown_item item)
{
    const struct layout *l = v->page->layout;
    if (item.feature != SIZE_MAX) return column_key(&v->page->columns[layout_column(l, item.feature)], v->cell);
    size_t kept = layout_kept(l, item.column);
    if (kept == SIZE_MAX) return feature_missing_key();
    const struct column *c = &v->page->columns[l->texts + kept];
    struct text id = column_text(c, column_code(c, v->cell));
    if (!id.s) return feature_missing_key();
    char room[ROW_EXPR_TEXT];
    id = values_id_by(&l->schema->settings->data.values, id, room);
    return hash_id(id.s, id.n);
}

/* ---- finding the item ---- */

struct survey {
    struct shown_columns columns;
    struct key_set groups;
    double first_times[SURVEYED_ROWS]; /* the time of each group's first row */
    size_t n_rows, n_far;              /* all rows, and those whose time is far from their group's first row */
    struct key_set values[SHOWN_MOST_ITEMS], in_groups[SHOWN_MOST_ITEMS];
};

static bool survey_row(void *survey, const struct visit *v)
{
    struct survey *s = survey;
    uint64_t group = v->batch->group[v->row];
    if (isnan(v->time) || group == feature_missing_key()) return true;
    size_t n_known = s->groups.n, at = key_set_add(&s->groups, group);
    if (at == SET_NONE) return false;
    assert(at < SURVEYED_ROWS);
    if (at == n_known) s->first_times[at] = v->time;
    s->n_rows++;
    s->n_far += fabs(v->time - s->first_times[at]) > LONGEST_LIST_SECONDS;
    for (size_t i = 0; i < s->columns.n_items; i++) {
        uint64_t key = key_of(v, s->columns.items[i]);
        if (key_set_add(&s->values[i], key) == SET_NONE) return false;
        if (key_set_add(&s->in_groups[i], hash_pair(group, key)) == SET_NONE) return false;
    }
    return true;
}

/* Guesses which column names the item in a log of impressions: the one with the most distinct values, among those
 * that differ within a list and whose values recur. So a position or a category loses, having fewer values, and a
 * row id is ruled out, since its values never recur. */
static struct shown_item choose_item(const struct survey *s)
{
    struct shown_item best = {0};
    size_t n_later = s->n_rows - s->groups.n, most_values = 0;
    if (2 * s->n_far >= n_later) return best;
    for (size_t i = 0; i < s->columns.n_items; i++) {
        bool differs = 2 * s->in_groups[i].n > 2 * s->groups.n + n_later;
        bool comes_again = s->values[i].n < s->n_rows - s->n_rows / 20;
        if (!differs || !comes_again || s->values[i].n <= most_values) continue;
        best = s->columns.items[i];
        most_values = s->values[i].n;
    }
    return best;
}

enum status shown_rows_open(const struct session *s, struct shown_rows *out, struct error *err)
{
    struct shown_columns columns;
    *out = (struct shown_rows){0};
    if (!shown_columns_find(s->schema, &columns)) return ST_OK;
    struct survey *survey = mem_zeroed(1, sizeof *survey);
    if (!survey) return mem_error(err, WHAT, sizeof *survey);
    survey->columns = columns;
    out->time = columns.time;
    const struct visitor to = {&out->time, survey_row, survey};
    enum status st = visit_rows(&to, s->eval, s->fit, (struct range){0, SURVEYED_ROWS}, err);
    if (st == ST_OK) out->item = choose_item(survey);
    for (size_t i = 0; i < columns.n_items; i++) {
        key_set_close(&survey->values[i]);
        key_set_close(&survey->in_groups[i]);
    }
    key_set_close(&survey->groups);
    mem_free(survey);
    return st;
}

void shown_rows_close(struct shown_rows *r)
{
    key_set_close(&r->items);
    arena_close(&r->arena);
}

/* ---- reading ---- */

static bool add_row(void *rows, const struct visit *v)
{
    struct shown_rows *r = rows;
    const struct settings *s = v->page->layout->schema->settings;
    const struct batch *b = v->batch;
    size_t at = r->n++;
    scorer_labels(s, b->labels + v->row * b->n_tasks, r->labels + at * s->n_scores);
    scorer_weights(s, b->weights + v->row * b->n_tasks, r->weights + at * s->n_scores);
    r->groups[at] = b->group[v->row];
    r->rows[at] = (struct shown_row){-(double)INFINITY, SET_NONE, (uint32_t)at};
    if (isnan(v->time)) return true;
    r->rows[at].time = v->time;
    uint64_t key = key_of(v, r->item);
    if (key == feature_missing_key()) return true;
    r->rows[at].item = key_set_add(&r->items, key);
    return r->rows[at].item != SET_NONE;
}

static uint64_t key_of_time(const struct shown_row *row)
{
    return order_key_of_double(row->time);
}

KEY_SORT_DEFINE(sort_by_time, struct shown_row, key_of_time)

static struct range last_rows(const struct dataset *d)
{
    size_t n = d ? dataset_rows(d) : 0;
    return (struct range){n - smaller(n, SHOWN_MOST_EARLIER), n};
}

enum status shown_rows_read(const struct session *s, struct shown_rows *r, struct error *err)
{
    r->n_measured = dataset_rows(s->eval);
    assert(r->item.column && r->n_measured <= SHOWN_MOST_MEASURED);
    const struct range train = last_rows(s->train), valid = last_rows(s->valid);
    size_t most = r->n_measured + (train.end - train.first) + (valid.end - valid.first);
    ARENA_ARRAY(&r->arena, r->rows, most);
    ARENA_ARRAY(&r->arena, r->groups, most);
    ARENA_ARRAY(&r->arena, r->labels, most * s->spec.settings->n_scores);
    ARENA_ARRAY(&r->arena, r->weights, most * s->spec.settings->n_scores);
    TRY(arena_status(&r->arena, WHAT, err));
    const struct visitor to = {&r->time, add_row, r};
    TRY(visit_rows(&to, s->eval, s->fit, (struct range){0, r->n_measured}, err));
    assert(r->n == r->n_measured);
    if (s->train) TRY(visit_rows(&to, s->train, s->fit, train, err));
    if (s->valid) TRY(visit_rows(&to, s->valid, s->fit, valid, err));
    void *scratch = mem_array(r->n + 1, sizeof *r->rows);
    if (!scratch) return mem_error(err, WHAT, r->n * sizeof *r->rows);
    sort_by_time(r->rows, scratch, r->n);
    mem_free(scratch);
    return ST_OK;
}
