/* Fits the ridge regression of docs/spec/retrieval.md to four fifths of the items, and scores it on
 * the others. Those are the newest, because the prediction serves items that come later still. */
#include "cli/init/retrieval/feed_popularity.h"

#include <string.h>

#include "cli/init/columns/guess_vectors.h"
#include "cli/init/guess_impl.h"
#include "common/config/popularity_ridge.h"
#include "common/math/fmath.h"
#include "data/feature/vector_tables.h"

enum { MOST_NUMBERS = 4000000, FEWEST_HELD_OUT = 20, ITERATIONS = 30 };

struct regression {
    struct log_reading *l;
    struct key_set items; /* the items' keys, with the fitted ones first */
    size_t n, width;
    float *z;                                   /* [n, width] each item's content vector */
    double *y;                                  /* [n] the logarithm of 1 + the positive rows */
    double *w, *residual, *direction, *product; /* [width] the coefficients; scratch of the conjugate gradients */
    struct table_cfg table;                     /* the table of the vector that is being read */
    size_t offset;                              /* where the vector being read begins within the content */
};

/* ---- the items ---- */

/* Counts each item's positive training rows into rows[]. codes[] gets the items that have any, in the order in which
 * they first appear. Returns the number of those items. */
static size_t count_rows(const struct log_reading *l, const struct guess_log *log, uint32_t *rows, uint32_t *codes)
{
    size_t n = 0;
    memset(rows, 0, l->item.c->keys.n * sizeof *rows);
    for (size_t i = 0; i < l->table.n_rows; i++) {
        const uint32_t row = l->table.order[i], item = l->item.c->codes[row];
        if (item == NO_VALUE || !log_is_positive(l, row)) continue;
        if (log->is_interleaved && event_number(l->time.c, row) > guess_time_before(log, 1)) continue;
        if (!rows[item]++) codes[n++] = item;
    }
    return n;
}

/* Lists the items for the regression on popularity, so that the last fifth of the list can be its test set. Those
 * are the newest items, by their first rows. Without a clock that all users share, popular items merely appear first
 * in the files, so every fifth item goes into the test set instead. */
static enum status choose_items(struct regression *s, const struct guess_log *log, struct error *err)
{
    const struct log_reading *l = s->l;
    uint32_t *rows = l->table.marks, *codes = rows + l->table.n_rows;
    const size_t n = count_rows(l, log, rows, codes), n_rounds = log->is_interleaved ? 1 : 5;
    const size_t stride = n_rounds * (1 + n * s->width / MOST_NUMBERS);
    for (size_t round = 0; round < n_rounds; round++)
        for (size_t i = round; i < n; i += stride) {
            if (key_set_add(&s->items, l->item.c->keys.keys[codes[i]]) == SET_NONE) return guess_no_memory(err);
            s->y[s->n++] = fmath_log(1.0 + rows[codes[i]]);
        }
    return ST_OK;
}

static enum status take_vector(void *regression, const struct raw_row *row, UNUSED struct error *err)
{
    struct regression *s = regression;
    if (!row->fields[0].n) return ST_OK;
    const uint32_t item = key_set_find(&s->items, event_table_key(&s->l->table, row->fields[0].v[0]));
    if (item == SET_NONE) return ST_OK;
    float *v = s->z + item * s->width + s->offset;
    if (vector_of_field(&s->l->g->data.values, &s->table, &row->fields[1], v, NULL) != ST_OK)
        memset(v, 0, s->table.dim * sizeof *v);
    return ST_OK;
}

static enum status read_vectors(struct regression *s, struct error *err)
{
    const struct guess *g = s->l->g;
    for (const struct guess_vector *v = g->vectors; v; v = v->next) {
        if (!guess_vector_describes(v, s->l->item.c->column)) continue;
        const char *names[] = {v->join->keys.v[0], v->column};
        const struct data_cfg side = {.train = v->join->source, .values = g->data.values};
        struct row_sample all = {ROW_SAMPLE_ALL, names, 2, take_vector, .arg = s};
        s->table = (struct table_cfg){.name = v->column, .dim = v->width, .vectors.text = v->column};
        TRY(row_sample_read(&side, &all, err));
        s->offset += v->width;
    }
    return ST_OK;
}

/* Drops the items without content. That of the others is centred and scaled to length 1, as in training. */
static void normalise(struct regression *s)
{
    const size_t width = s->width;
    double *sum = s->product;
    size_t n = 0;
    for (size_t i = 0; i < s->n; i++) {
        if (vector_is_zero(s->z + i * width, width)) continue;
        memmove(s->z + n * width, s->z + i * width, width * sizeof *s->z);
        for (size_t k = 0; k < width; k++) sum[k] += (double)s->z[n * width + k];
        s->y[n++] = s->y[i];
    }
    s->n = n;
    for (float *z = s->z; z < s->z + n * width; z += width) {
        double squares = 0;
        for (size_t k = 0; k < width; k++) {
            z[k] -= (float)(sum[k] / (double)n);
            squares += (double)z[k] * (double)z[k];
        }
        for (size_t k = 0; squares > 0 && k < width; k++) z[k] /= (float)sqrt(squares);
    }
}

/* ---- the regression ---- */

static double predict(const struct regression *s, size_t item, const double *w)
{
    double sum = 0;
    for (size_t k = 0; k < s->width; k++) sum += (double)s->z[item * s->width + k] * w[k];
    return sum;
}

static void add_content(const struct regression *s, size_t item, double factor, double *sum)
{
    for (size_t k = 0; k < s->width; k++) sum[k] += factor * (double)s->z[item * s->width + k];
}

static double dot(const double *a, const double *b, size_t n)
{
    double sum = 0;
    for (size_t i = 0; i < n; i++) sum += a[i] * b[i];
    return sum;
}

static void centre(double *v, size_t n)
{
    double sum = 0;
    for (size_t i = 0; i < n; i++) sum += v[i];
    for (size_t i = 0; i < n; i++) v[i] -= sum / (double)n;
}

/* Solves (Z'Z + POPULARITY_RIDGE) w = Z'y for the first n items, by conjugate gradients. */
static void fit(struct regression *s, size_t n)
{
    const size_t width = s->width;
    centre(s->y, n);
    for (size_t i = 0; i < n; i++) add_content(s, i, s->y[i], s->residual);
    memcpy(s->direction, s->residual, width * sizeof *s->direction);
    double squares = dot(s->residual, s->residual, width);
    for (size_t round = 0; round < ITERATIONS && squares > 1e-9; round++) {
        for (size_t k = 0; k < width; k++) s->product[k] = POPULARITY_RIDGE * s->direction[k];
        for (size_t i = 0; i < n; i++) add_content(s, i, predict(s, i, s->direction), s->product);
        const double before = squares, step = squares / dot(s->direction, s->product, width);
        for (size_t k = 0; k < width; k++) {
            s->w[k] += step * s->direction[k];
            s->residual[k] -= step * s->product[k];
        }
        squares = dot(s->residual, s->residual, width);
        for (size_t k = 0; k < width; k++) s->direction[k] = s->residual[k] + squares / before * s->direction[k];
    }
}

/* Whether the regression predicts the popularity of the held-out items, those from `first` on: it must lower their
 * squared error by over two standard errors. Predictions and targets are both centred first, because newer items
 * have had less time to collect rows. */
static bool predicts(struct regression *s, size_t first)
{
    const size_t n = s->n - first;
    double *predicted = s->y, *wanted = s->y + first, sum = 0, squares = 0;
    for (size_t i = 0; i < n; i++) predicted[i] = predict(s, first + i, s->w);
    centre(predicted, n);
    centre(wanted, n);
    for (size_t i = 0; i < n; i++) {
        const double gain = predicted[i] * (2 * wanted[i] - predicted[i]);
        sum += gain;
        squares += gain * gain;
    }
    return sum > 2 * sqrt(fmax(squares - sum * sum / (double)n, 1e-9));
}

static enum status test(struct regression *s, struct guess_retrieval *r, struct arena *arena, struct error *err)
{
    ARENA_ARRAY(arena, s->y, s->l->item.c->keys.n);
    TRY(arena_status(arena, "items", err));
    TRY(choose_items(s, &r->log, err));
    ARENA_ARRAY(arena, s->z, s->n * s->width);
    ARENA_ARRAY(arena, s->w, s->width);
    ARENA_ARRAY(arena, s->residual, s->width);
    ARENA_ARRAY(arena, s->direction, s->width);
    ARENA_ARRAY(arena, s->product, s->width);
    TRY(arena_status(arena, "vectors", err));
    TRY(read_vectors(s, err));
    normalise(s);
    if (s->n / 5 < FEWEST_HELD_OUT) return ST_OK;
    const size_t n_fitted = s->n - s->n / 5;
    fit(s, n_fitted);
    r->content_tells_popularity = predicts(s, n_fitted);
    return ST_OK;
}

enum status feed_popularity_test(struct log_reading *l, struct guess_retrieval *r, struct error *err)
{
    struct regression s = {.l = l, .width = guess_vector_size(l->g, r->item.column).width};
    struct arena arena = {0};
    const enum status st = s.width ? test(&s, r, &arena, err) : ST_OK;
    key_set_close(&s.items);
    arena_close(&arena);
    return st;
}
