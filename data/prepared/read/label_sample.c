#include "data/prepared/read/label_sample.h"

#include <math.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "data/prepared/read/cursor.h"
#include "data/prepared/read/label_uses.h"

/* Counting visits spans from all over the rows. Beyond the least number, it goes on only for rare labels,
 * or very unequal weights. */
enum { SPAN_ROWS = 4 * BLOCK_ROWS, LEAST_SPANS = 256, MOST_SPANS = 4096, ENOUGH_POSITIVES = 10000 };

struct walk {
    struct label_sample *sample;
    struct cursor *cursor;
    struct row_uses reading;
    double widest; /* no row has a larger chance */
    size_t n_read;
};

static size_t common_divisor(size_t a, size_t b)
{
    while (b) {
        const size_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

size_t golden_stride(size_t n)
{
    size_t stride = (size_t)((double)n * (sqrt(5) - 1) / 2);
    while (common_divisor(n, stride) != 1) stride++;
    return stride;
}

static size_t n_tasks_of(const struct label_sample *s)
{
    return s->data->spec.schema->settings->n_tasks;
}

static size_t all_spans(const struct label_sample *s)
{
    return (dataset_rows(s->data) + SPAN_ROWS - 1) / SPAN_ROWS;
}

static enum status visit(struct walk *w, size_t turn, take_slice *take, struct error *err)
{
    const size_t n = all_spans(w->sample), first = turn * golden_stride(n) % n * SPAN_ROWS;
    return cursor_walk(w->cursor, NULL, first, smaller(first + SPAN_ROWS, dataset_rows(w->sample->data)), take, w, err);
}

static enum status walk_open(struct label_sample *s, struct walk *w, struct error *err)
{
    *w = (struct walk){.sample = s};
    TRY(row_uses_open(s->data, s->fit, &w->reading, err));
    return cursor_open(s->data, &w->cursor, err);
}

static void walk_close(struct walk *w)
{
    cursor_close(w->cursor);
    row_uses_close(&w->reading);
}

static bool follows_uses(const struct label_sample *s)
{
    return !s->has_true_labels && s->data->uses && s->data->uses->changed;
}

/* Returns what the task takes from the row that w->reading has. */
static enum label_use use_of(const struct walk *w, size_t task)
{
    const float label = w->reading.labels[task], weight = w->reading.weights[task];
    if (!w->sample->has_true_labels) return w->reading.uses[task];
    return isnan(label) || fit_is_extreme(fit_limits(w->sample->fit, task), label, weight) ? LEARNS_NOTHING
                                                                                           : LEARNS_LABEL;
}

/* ---- counting ---- */

/* Whether each label that a page has is learnt as it is, with the weight 1. */
static bool has_plain_labels(const struct label_sample *s)
{
    const struct schema *schema = s->data->spec.schema;
    return !schema->plan->row_weights && !schema->settings->model.steps.n && dataset_negative_weight(s->data) == 1 &&
           !follows_uses(s);
}

/* Counts such labels by the column's distinct values, which is several times as fast as by rows. */
static void count_plain(const struct page_slice *rows, const struct column *c, struct sampled_task *t)
{
    uint32_t counts[PAGE_ROWS];
    slice_count(rows, c, counts);
    for (size_t v = 0; v < c->n_values; v++) {
        if (isnan(c->numbers[v])) continue;
        /* In units of 2^-24, the sum is exact, and so does not depend on the pages. */
        t->positive_weight = t->n_positive += counts[v] * (rint((double)c->numbers[v] * 0x1p24) * 0x1p-24);
        t->positive_squares = t->n_positive;
        t->weight = t->n_labels += counts[v];
    }
}

static enum status count_slice(void *walk, const struct page_slice *rows, UNUSED struct error *err)
{
    const struct walk *w = walk;
    struct label_sample *s = w->sample;
    const size_t n_tasks = n_tasks_of(s);
    const bool is_plain = has_plain_labels(s);
    s->n_counted += rows->n;
    for (size_t k = 0; is_plain && k < n_tasks; k++)
        if (s->tasks[k].is_wanted)
            count_plain(rows, rows->page->columns + rows->page->layout->labels + k, &s->tasks[k]);
    for (size_t i = 0; !is_plain && i < rows->n; i++) {
        row_uses_read(&w->reading, rows, i);
        for (size_t k = 0; k < n_tasks; k++) {
            struct sampled_task *t = &s->tasks[k];
            const double label = (double)w->reading.labels[k], weight = (double)w->reading.weights[k];
            const enum label_use use = use_of(w, k);
            t->n_scores += use == LEARNS_SCORE;
            t->score_weight += use == LEARNS_SCORE ? weight : 0;
            if (use != LEARNS_LABEL || !(weight > 0)) continue;
            t->n_labels++;
            t->n_positive += label;
            t->weight += weight;
            t->positive_weight += weight * label;
            t->positive_squares += weight * weight * label;
        }
    }
    return ST_OK;
}

double label_sample_positives(const struct sampled_task *t)
{
    return t->positive_squares > 0 ? t->positive_weight / t->positive_squares * t->positive_weight : 0;
}

static bool needs_more(const struct label_sample *s)
{
    if (s->n_spans == smaller(all_spans(s), MOST_SPANS)) return false;
    for (size_t k = 0; k < n_tasks_of(s); k++)
        if (s->tasks[k].is_wanted && label_sample_positives(&s->tasks[k]) < ENOUGH_POSITIVES) return true;
    return s->n_spans < LEAST_SPANS;
}

enum status label_sample_count(struct label_sample *s, struct error *err)
{
    struct walk w;
    enum status st = walk_open(s, &w, err);
    while (st == ST_OK && needs_more(s)) st = visit(&w, s->n_spans++, count_slice, err);
    walk_close(&w);
    return st;
}

/* ---- reading ---- */

static double chance_of(const struct sampled_task *t, double weight)
{
    const double rows = t->n_labels + t->n_scores, all = t->weight + t->score_weight;
    return fmin(1, (double)t->n_wanted * fmax(1 / rows, all > 0 ? weight / all : 0));
}

/* Fills in weights[n_tasks] for a row, and returns whether any task's sample has it. */
static bool is_sampled(const struct walk *w, const struct page_slice *rows, size_t i, float *weights)
{
    const struct label_sample *s = w->sample;
    const double lot = (double)(hash_mix(rows->first_row + rows->offsets[i] + 1) >> 11) * 0x1p-53;
    bool is_any = false;
    if (lot >= w->widest) return false;
    row_uses_read(&w->reading, rows, i);
    for (size_t k = 0; k < n_tasks_of(s); k++) {
        const struct sampled_task *t = &s->tasks[k];
        const double weight = (double)w->reading.weights[k];
        const bool may = t->is_wanted && use_of(w, k) != LEARNS_NOTHING && weight > t->least_weight;
        const double chance = may ? chance_of(t, weight) : 0;
        weights[k] = lot < chance ? (float)(weight * (t->share / chance)) : 0;
        is_any |= lot < chance;
    }
    return is_any;
}

static enum status read_slice(void *walk, const struct page_slice *rows, struct error *err)
{
    struct walk *w = walk;
    struct label_sample *s = w->sample;
    const size_t n_tasks = n_tasks_of(s), most = (w->n_read + rows->n) * n_tasks;
    uint32_t chosen[PAGE_ROWS], offsets[PAGE_ROWS];
    struct page_slice own = {rows->page, chosen, 0, rows->first_row, offsets};
    TRY(ARRAY_NEED(s->weights, s->max_weights, most, "sampled rows", err));
    for (size_t i = 0; i < rows->n; i++) {
        if (!is_sampled(w, rows, i, s->weights + (w->n_read + own.n) * n_tasks)) continue;
        chosen[own.n] = rows->rows[i];
        offsets[own.n++] = rows->offsets[i];
    }
    if (!own.n) return ST_OK;
    if (w->n_read + own.n > s->store->n) TRY(store_resize(s->store, w->n_read + own.n, err));
    struct store_writer *writer = store_writer_at(s->store, 0, w->n_read);
    w->n_read += own.n;
    return store_add(writer, &own, err);
}

static enum status read_rows(struct walk *w, struct error *err)
{
    struct label_sample *s = w->sample;
    const struct schema *schema = s->data->spec.schema;
    const bool has_weights = schema->plan->row_weights || dataset_negative_weight(s->data) != 1;
    size_t n_wanted = 0;
    for (struct sampled_task *t = s->tasks; t < s->tasks + n_tasks_of(s); t++) {
        if (!t->is_wanted) continue;
        t->share = chance_of(t, 0);
        w->widest = fmax(w->widest, has_weights ? 1 : t->share);
        if (t->n_wanted > n_wanted) n_wanted = t->n_wanted;
    }
    TRY(record_open(schema, s->fit, dataset_negative_weight(s->data), &s->record, err));
    if (follows_uses(s)) s->record.uses = s->data->uses;
    TRY(store_create(&s->record, 1, &s->store, err));
    TRY(store_begin(s->store, smaller(n_wanted, dataset_rows(s->data)), err));
    for (size_t i = 0; i < s->n_spans; i++) TRY(visit(w, i, read_slice, err));
    return store_resize(s->store, w->n_read, err);
}

enum status label_sample_read(struct label_sample *s, struct error *err)
{
    struct walk w;
    enum status st = walk_open(s, &w, err);
    if (st == ST_OK) st = read_rows(&w, err);
    walk_close(&w);
    return st;
}

void label_sample_close(struct label_sample *s)
{
    mem_free(s->weights);
    store_destroy(s->store);
    record_close(&s->record);
}
