/* Computes named scores, and implements the functions of mtps.h about them. */
#include "serve/infer/named.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/smaller.h"
#include "common/base/text/raw_text.h"
#include "data/counters/arithmetic/cell.h"
#include "data/feature/values/values.h"
#include "serve/infer/damage.h"
#include "serve/infer/scorer.h"

enum status named_work_open(struct mtps_scorer *s, struct error *err)
{
    const struct ranking *r = s->model->named.ranking;
    if (!r->n_scores) return ST_OK;
    ARENA_ARRAY(&s->arena, s->named.texts, r->n_columns + 1);
    ARENA_ARRAY(&s->arena, s->named.digits, r->n_columns * COUNTER_DIGITS + 1);
    ARENA_ARRAY(&s->arena, s->named.terms, CHUNK_ROWS * r->n_terms + 1);
    ARENA_ARRAY(&s->arena, s->named.tasks, CHUNK_ROWS * r->settings->n_tasks);
    ARENA_ARRAY(&s->arena, s->named.exact, CHUNK_ROWS * r->n_scores);
    ARENA_ARRAY(&s->arena, s->named.counts, CHUNK_ROWS * r->n_columns + 1);
    TRY(arena_status(&s->arena, "scorer", err));
    if (s->model->named.of_counters) TRY(ranking_work_create(s->model->named.of_counters, &s->named.counted_work, err));
    return ranking_work_create(r, &s->named.work, err);
}

void named_work_close(struct named_work *w)
{
    ranking_work_destroy(w->work);
    ranking_work_destroy(w->counted_work);
}

enum status named_check_params(const struct mtps_model *m, const double *params, struct error *err)
{
    for (size_t i = 0; params && i < m->named.ranking->n_params; i++)
        if (!isfinite(params[i]))
            return error_set(err, ST_USAGE, "parameter %s: expected a finite number, not %g", m->named.params[i].name,
                             params[i]);
    return ST_OK;
}

/* ---- terms ---- */

const struct text *named_texts(struct mtps_scorer *s)
{
    for (size_t i = 0; i < s->model->named.ranking->n_columns; i++)
        s->named.texts[i] =
            counter_field_digits(&s->parser.fields[s->model->named.columns[i]], &s->model->settings->data.values,
                                 s->named.digits + i * COUNTER_DIGITS);
    return s->named.texts;
}

/* ---- scores ---- */

/* Copies the task scores of at most CHUNK_ROWS rows into the layout that the named scores' expressions index, and
 * points `rows` at the copy. That layout has a column for every configured task, including those withheld from
 * callers. */
static void place_tasks(struct mtps_scorer *s, struct ranking_rows *rows)
{
    const struct mtps_model *m = s->model;
    size_t n_tasks = m->settings->n_tasks;
    for (size_t i = 0; i < rows->n; i++)
        for (size_t k = 0; k < m->outputs.n; k++)
            s->named.tasks[i * n_tasks + m->outputs.index[k]] = rows->tasks[i * rows->stride + k];
    rows->tasks = s->named.tasks;
    rows->stride = n_tasks;
}

const double *named_compute_exact(struct mtps_scorer *s, const struct ranking_rows *rows, const double *params)
{
    const struct mtps_model *m = s->model;
    struct ranking_rows placed = *rows;
    assert(rows->n <= CHUNK_ROWS);
    if (m->named.n && m->outputs.n < m->settings->n_tasks) place_tasks(s, &placed);
    for (size_t k = 0; k < m->named.n; k++)
        ranking_compute(s->named.work, m->named.index[k], &placed, params, s->named.exact + k, m->named.n);
    return s->named.exact;
}

static void round_scores(const struct mtps_scorer *s, size_t n_rows, float *out, size_t out_stride)
{
    for (size_t k = 0, n = s->model->named.n; k < n; k++)
        for (size_t i = 0; i < n_rows; i++) out[i * out_stride + k] = ranking_float(s->named.exact[i * n + k]);
}

void named_compute(struct mtps_scorer *s, const struct ranking_rows *rows, const double *params, float *out,
                   size_t out_stride)
{
    named_compute_exact(s, rows, params);
    round_scores(s, rows->n, out, out_stride);
}

void named_sort_keys(const struct mtps_scorer *s, size_t by, const float *scores, size_t n, double *keys)
{
    const struct mtps_model *m = s->model;
    size_t width = mtps_n_scores(m);
    for (size_t i = 0; i < n; i++)
        keys[i] =
            by < m->outputs.n ? (double)scores[i * width + by] : s->named.exact[i * m->named.n + by - m->outputs.n];
}

/* ---- scores that read only counters ---- */

const struct loaded_counter *named_counter(const struct mtps_model *m, size_t column)
{
    const struct loaded_counter *c = m->inputs.columns[m->named.columns[column]].counter;
    assert(m->named.of_counters && c);
    return c;
}

bool named_has_sent_counter(const struct mtps_scorer *s, const struct mtps_value *row)
{
    const struct mtps_model *m = s->model;
    for (size_t i = 0; row && i < m->named.ranking->n_columns; i++) {
        size_t place = m->inputs.columns[m->named.columns[i]].sent;
        if (place < s->parser.width && row[place].kind != MTPS_MISSING) return true;
    }
    return false;
}

void named_compute_counted(struct mtps_scorer *s, const struct ranking_rows *rows, const double *params, float *out,
                           size_t out_stride)
{
    const struct mtps_model *m = s->model;
    struct ranking_rows placed = {rows->n, rows->tasks, rows->stride, s->named.counts};
    assert(rows->n <= CHUNK_ROWS);
    if (m->outputs.n < m->settings->n_tasks) place_tasks(s, &placed);
    for (size_t k = 0; k < m->named.n; k++)
        ranking_compute_columns(s->named.counted_work, m->named.index[k], &placed, params, s->named.exact + k,
                                m->named.n);
    round_scores(s, rows->n, out, out_stride);
}

/* ---- batches of raw rows ---- */

struct batch_of_rows {
    struct mtps_scorer *scorer;
    const struct mtps_value *values;
    size_t n;
    size_t row; /* the row being read; after ST_DATA the one at fault */
    locale_t before;
    struct error err;
};

static enum status read_row(struct batch_of_rows *b)
{
    struct row_parser *parser = &b->scorer->parser;
    return row_parser_read(parser, b->values + b->row * parser->width, parser->model->named.is_column, &b->err);
}

static enum mtps_status finish(struct batch_of_rows *b, enum status st, struct mtps_error *error)
{
    uselocale(b->before);
    st = damage_confirm(b->scorer->model, st, &b->err);
    if (st == ST_OK) return MTPS_OK;
    b->row += b->scorer->first_row;
    if (st == ST_DATA) error_wrap(&b->err, st, "row %zu", b->row);
    enum mtps_status code = loaded_fail(st, &b->err, error);
    if (error) error->row = b->row;
    return code;
}

static enum status combine(struct batch_of_rows *b, const float *tasks, size_t stride, const double *params, float *out,
                           size_t out_stride)
{
    struct mtps_scorer *s = b->scorer;
    size_t n_terms = s->model->named.ranking->n_terms;
    TRY(named_check_params(s->model, params, &b->err));
    if (!s->model->named.n) return ST_OK;
    for (size_t first = 0; first < b->n; first += CHUNK_ROWS) {
        struct ranking_rows some = {smaller(b->n - first, CHUNK_ROWS), tasks + first * stride, stride, s->named.terms};
        for (b->row = first; n_terms && b->row < first + some.n; b->row++) {
            TRY(read_row(b));
            TRY(ranking_terms(s->named.work, named_texts(s), s->named.terms + (b->row - first) * n_terms, &b->err));
        }
        named_compute(s, &some, params, out + first * out_stride, out_stride);
    }
    return ST_OK;
}

enum mtps_status named_complete(struct mtps_scorer *s, const struct mtps_value *rows, size_t n_rows,
                                const double *params, float *scores, struct mtps_error *error)
{
    const struct mtps_model *m = s->model;
    struct batch_of_rows b = {s, rows, n_rows, .before = uselocale(m->plain)};
    size_t width = m->outputs.n + m->named.n;
    return finish(&b, combine(&b, scores, width, params, scores + m->outputs.n, width), error);
}

/* Reads a column's text as a number. A missing value gives NaN, and texts for true and false give 1 and 0. */
static enum status read_number(const struct mtps_model *m, size_t column, struct text t, double *out, struct error *err)
{
    struct value v;
    *out = NAN;
    enum values_result fit = t.s ? values_number(&m->settings->data.values, t, &v) : VALUES_NONE;
    if (fit == VALUES_OK) (void)value_number(&v, out);
    if (fit == VALUES_OK || fit == VALUES_NONE) return ST_OK;
    *out = values_truth(t);
    if (*out >= 0) return ST_OK;
    char shown[160];
    raw_text_print(t, 40, shown, sizeof shown);
    return error_set(err, ST_DATA, "column %s: '%s' is not a number", m->named.ranking->columns[column], shown);
}

static enum status make_numbers(struct batch_of_rows *b, double *numbers)
{
    const struct mtps_model *m = b->scorer->model;
    for (b->row = 0; m->named.n_number_columns && b->row < b->n; b->row++) {
        TRY(read_row(b));
        const struct text *texts = named_texts(b->scorer);
        for (size_t i = 0; i < m->named.n_number_columns; i++) {
            size_t column = m->named.number_columns[i];
            TRY(read_number(m, column, texts[column], numbers++, &b->err));
        }
    }
    return ST_OK;
}

/* ---- mtps.h ---- */

size_t mtps_n_named_scores(const struct mtps_model *model)
{
    return model ? model->named.n : 0;
}

const struct mtps_named_score *mtps_named_score(const struct mtps_model *model, size_t i)
{
    return i < mtps_n_named_scores(model) ? &model->named.scores[i] : NULL;
}

size_t mtps_n_params(const struct mtps_model *model)
{
    return model ? model->named.ranking->n_params : 0;
}

const struct mtps_param *mtps_param(const struct mtps_model *model, size_t i)
{
    return i < mtps_n_params(model) ? &model->named.params[i] : NULL;
}

ptrdiff_t mtps_find_param(const struct mtps_model *model, const char *name)
{
    if (!name) return -1;
    for (size_t i = 0; i < mtps_n_params(model); i++)
        if (!strcmp(model->named.params[i].name, name)) return (ptrdiff_t)i;
    return -1;
}

size_t mtps_n_score_columns(const struct mtps_model *model)
{
    return model ? model->named.n_number_columns : 0;
}

const char *mtps_score_column(const struct mtps_model *model, size_t i)
{
    if (i >= mtps_n_score_columns(model)) return NULL;
    return model->named.ranking->columns[model->named.number_columns[i]];
}

static enum mtps_status is_null(const char *function, const char *argument, struct mtps_error *error)
{
    struct error err;
    error_set(&err, ST_USAGE, "%s: %s is NULL", function, argument);
    return loaded_fail(ST_USAGE, &err, error);
}

enum mtps_status mtps_combine(struct mtps_scorer *scorer, const struct mtps_value *rows, const float *scores,
                              size_t n_rows, const double *params, float *named, struct mtps_error *error)
{
    if (!scorer) return is_null(__func__, "scorer", error);
    const struct mtps_model *m = scorer->model;
    if (n_rows && m->named.n) {
        if (!rows && m->named.ranking->n_terms) return is_null(__func__, "rows", error);
        if (!scores) return is_null(__func__, "scores", error);
        if (!named) return is_null(__func__, "named", error);
    }
    struct batch_of_rows b = {scorer, rows, n_rows, .before = uselocale(m->plain)};
    return finish(&b, combine(&b, scores, m->outputs.n, params, named, m->named.n), error);
}

enum mtps_status mtps_make_score_columns(struct mtps_scorer *scorer, const struct mtps_value *rows, size_t n_rows,
                                         double *numbers, struct mtps_error *error)
{
    if (!scorer) return is_null(__func__, "scorer", error);
    if (n_rows && scorer->model->named.n_number_columns) {
        if (!rows) return is_null(__func__, "rows", error);
        if (!numbers) return is_null(__func__, "numbers", error);
    }
    struct batch_of_rows b = {scorer, rows, n_rows, .before = uselocale(scorer->model->plain)};
    return finish(&b, make_numbers(&b, numbers), error);
}
