#include "data/prepared/fit/fit_count.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/math/target.h"
#include "data/feature/fit_values.h"
#include "data/prepared/fit/fit_levels.h"

/* Quantiles are exact up to this many numbers; beyond it they are those of an
 * evenly spaced part of the rows. */
enum { MAX_QUANTILE_VALUES = 4 << 20 };
/* So many levels are counted in one pass, however low data.dictionary_limit is. */
enum { LEAST_LEVELS = 1 << 17 };

static enum status no_memory(struct error *err)
{
    return mem_error(err, "statistics", sizeof(struct fit));
}

/* ---- passes over the training rows ---- */

struct moments {
    double sum, sum2, low, high;
    uint64_t n;
};

struct fit_counter {
    struct arena arena; /* owns the arrays */
    struct fit *fit;
    const struct dataset *d;
    const struct block *block; /* being added */
    size_t pass;
    uint64_t nth;            /* selected rows of the pass so far */
    struct moments *moments; /* [n_dense] of the pass */
    struct moments *raw;     /* [n_dense] of the numbers that are not missing */
    size_t *stage;           /* [n_dense] transforms whose statistics are known */
    bool *mean_known;        /* [n_dense] default mean */
    bool *second;   /* [n_dense] standardize: the mean is known, now the deviation */
    float **values; /* [n_features] of bucketized ones */
    size_t *n_values;
    bool needs_values;
    uint64_t stride;            /* of the rows that give them; 0: none do in this pass */
    struct level_count *levels; /* [n_one_hot] */
    struct label_count *labels; /* [n_tasks] */
    uint64_t *occurrences;      /* [M] */
};

/* ---- numbers ---- */

static bool needs_statistics(const struct transform_cfg *t)
{
    return t->kind == TRANSFORM_STANDARDIZE || t->kind == TRANSFORM_MINMAX;
}

/* Transforms of column k that are settled: up to the next one with statistics. */
static size_t settled(const struct fit_counter *g, size_t k)
{
    const struct feature_cfg *c = g->fit->columns[k].cfg;
    size_t i = g->stage[k];
    while (i < c->n_transforms && !needs_statistics(&c->transform[i])) i++;
    return i;
}

static bool is_done(const struct fit_counter *g, size_t k)
{
    const struct feature_cfg *c = g->fit->columns[k].cfg;
    return g->mean_known[k] && settled(g, k) == c->n_transforms;
}

static void add_number(struct moments *m, double x, double away)
{
    if (!m->n || x < m->low) m->low = x;
    if (!m->n || x > m->high) m->high = x;
    m->sum += x;
    m->sum2 += away * away;
    m->n++;
}

/* A pass settles one statistic of a column: first the default mean, then the transforms
 * in their order (standardize takes two: mean, deviation). */
static void count_numbers(struct fit_counter *g, size_t k, uint64_t first)
{
    const struct fit_column *c = &g->fit->columns[k];
    size_t t = settled(g, k), width = g->fit->schema->plan->n_number;
    bool raw = !g->pass;
    bool transformed = g->mean_known[k] && !is_done(g, k);
    for (size_t i = 0; (raw || transformed) && i < g->block->n; i++) {
        if (!dataset_is_selected(g->d, first + i)) continue;
        double x = block_f32(g->block, COL_NUMBERS)[i * width + k];
        if (raw && !isnan(x)) add_number(&g->raw[k], x, 0);
        if (!transformed) continue;
        x = fit_transform_first(c, x, t);
        add_number(&g->moments[k], x, g->second[k] ? x - c->stat[t][0] : 0);
    }
}

static void take_statistics(struct fit_counter *g, size_t k)
{
    struct fit_column *c = &g->fit->columns[k];
    const struct moments *m = g->mean_known[k] ? &g->moments[k] : &g->raw[k];
    double n = m->n ? (double)m->n : 1;
    if (!g->mean_known[k]) {
        c->default_value = m->sum / n;
        g->mean_known[k] = true;
        return;
    }
    size_t i = settled(g, k);
    if (i == c->cfg->n_transforms) return;
    if (c->cfg->transform[i].kind == TRANSFORM_MINMAX) {
        c->stat[i][0] = m->low;
        c->stat[i][1] = m->high;
    } else if (!g->second[k]) {
        c->stat[i][0] = m->sum / n;
        g->second[k] = true;
        return;
    } else {
        c->stat[i][1] = sqrt(m->sum2 / n);
        g->second[k] = false;
    }
    g->stage[k] = i + 1;
}

/* Transforms keep the order of numbers, so the lowest one tells. */
static enum status check_logs(const struct fit_counter *g, struct error *err)
{
    const struct schema *s = g->fit->schema;
    for (size_t k = 0; k < s->n_dense; k++) {
        const struct fit_column *c = &g->fit->columns[k];
        double low = g->raw[k].n ? g->raw[k].low : c->default_value;
        if (g->raw[k].n < dataset_rows(g->d) && c->default_value < low)
            low = c->default_value;
        for (size_t t = 0; t < c->cfg->n_transforms; t++) {
            if (c->cfg->transform[t].kind != TRANSFORM_LOG1P) continue;
            double x = fit_transform_first(c, low, t);
            if (x > -1) continue;
            const char *name = "";
            for (size_t f = 0; f < s->n_features; f++)
                if (s->features[f].cfg == c->cfg &&
                    s->features[f].kind == FEATURE_DENSE && s->features[f].place <= k)
                    name = s->features[f].name;
            error_set(err, ST_DATA,
                      "feature %s: log1p got the value %g, but needs values above -1",
                      name, x);
            return error_hint(
                err, ST_DATA,
                "put {clip: [0, HIGH]} before log1p, or shift the values with an `expr`");
        }
    }
    return ST_OK;
}

/* ---- rows ---- */

static void count_labels(struct fit_counter *g, size_t i)
{
    const struct settings *settings = g->fit->schema->settings;
    size_t n = settings->n_tasks;
    const float *label = block_f32(g->block, COL_LABELS) + i * n;
    const float *weight = block_f32(g->block, COL_WEIGHTS);
    const float *duration = block_f32(g->block, COL_DURATIONS);
    for (size_t k = 0; k < n; k++) {
        float y = funnel_label(settings, label, k);
        double w = weight ? weight[i * n + k] : 1;
        funnel_count(settings, label, k, &g->fit->funnel[k]);
        if (isnan(y)) continue;
        struct label_count *l = &g->labels[k];
        if (l->low > y) l->low = y;
        if (l->high < y) l->high = y;
        l->weight += w;
        l->target += w * target_of_label(settings->tasks[k].loss, y,
                                         duration ? duration[i * n + k] : 0);
    }
}

static void take_quantile_values(struct fit_counter *g, size_t i)
{
    const struct schema *s = g->fit->schema;
    for (size_t f = 0; f < s->n_features; f++) {
        if (!g->values[f]) continue;
        float v = block_f32(g->block,
                            COL_NUMBERS)[i * s->plan->n_number + s->plan->features[f].at];
        if (!isnan(v)) g->values[f][g->n_values[f]++] = v;
    }
}

static bool count_row(struct fit_counter *g, size_t i)
{
    const struct schema_plan *plan = g->fit->schema->plan;
    uint64_t key;
    if (!g->pass) count_labels(g, i);
    for (size_t m = 0; !g->pass && m < plan->n_multi; m++)
        g->occurrences[m] += block_u32(g->block, COL_LENGTHS)[i * plan->n_multi + m];
    if (g->stride && g->nth % g->stride == 0) take_quantile_values(g, i);
    g->nth++;
    for (size_t k = 0; k < plan->n_one_hot; k++) {
        if (g->levels[k].done || !prepared_level(g->d->file, g->block, i, k, &key))
            continue;
        if (!level_count_add(&g->levels[k], key)) return false;
    }
    return true;
}

enum status counter_add(struct fit_counter *g, const struct block *rows, uint64_t first,
                        struct error *err)
{
    g->block = rows;
    for (size_t k = 0; k < g->fit->schema->n_dense; k++) count_numbers(g, k, first);
    for (size_t i = 0; i < rows->n; i++)
        if (dataset_is_selected(g->d, first + i) && !count_row(g, i))
            return no_memory(err);
    return ST_OK;
}

/* ---- results ---- */

static int compare_floats(const void *a, const void *b)
{
    float x = *(const float *)a, y = *(const float *)b;
    return (x > y) - (x < y);
}

static enum status take_borders(struct fit_counter *g, struct error *err)
{
    const struct schema *s = g->fit->schema;
    for (size_t f = 0; f < s->n_features; f++) {
        if (!g->values[f]) continue;
        size_t buckets = s->features[f].cfg->bucketize, n = g->n_values[f];
        qsort(g->values[f], n, sizeof(float), compare_floats);
        float *borders = arena_take(g->fit->arena, buckets, sizeof *borders);
        if (!borders) return no_memory(err);
        fit_choose_boundaries(g->values[f], NULL, n, buckets, borders);
        if (n)
            g->fit->observed[s->plan->features[f].at] =
                (struct fit_observed){(double)n, g->values[f][0], g->values[f][n - 1]};
        g->fit->borders[f] = borders;
    }
    return ST_OK;
}

static enum status take_levels(struct fit_counter *g, struct error *err)
{
    for (size_t k = 0; k < g->fit->schema->n_one_hot; k++) {
        size_t n = g->levels[k].n_best;
        uint64_t *keys = arena_take(g->fit->arena, n + 1, sizeof *keys);
        if (!keys) return no_memory(err);
        for (size_t i = 0; i < n; i++) keys[i] = g->levels[k].v[i].key;
        if (!n) keys[n++] = feature_missing_key(); /* a level that no row has */
        g->fit->levels[k] = keys;
        g->fit->n_levels[k] = n;
    }
    return ST_OK;
}

static void take_lengths(struct fit_counter *g)
{
    const struct schema *s = g->fit->schema;
    double rows = (double)dataset_rows(g->d);
    for (size_t i = 0; i < s->n_ids; i++) {
        const struct feature_plan *p = &s->plan->features[s->plan->ids[i]];
        g->fit->mean_per_row[i] =
            p->store == STORE_MULTI ? (double)g->occurrences[p->at] / rows : 1;
    }
}

/* ---- the whole ---- */

static bool allocate(struct fit_counter *g)
{
    const struct schema *s = g->fit->schema;
    ARENA_ARRAY(&g->arena, g->moments, s->n_dense);
    ARENA_ARRAY(&g->arena, g->stage, s->n_dense);
    ARENA_ARRAY(&g->arena, g->mean_known, s->n_dense);
    ARENA_ARRAY(&g->arena, g->second, s->n_dense);
    ARENA_ARRAY(&g->arena, g->values, s->n_features);
    ARENA_ARRAY(&g->arena, g->n_values, s->n_features);
    ARENA_ARRAY(&g->arena, g->levels, s->n_one_hot);
    ARENA_ARRAY(&g->arena, g->occurrences, s->plan->n_multi);
    ARENA_ARRAY(&g->arena, g->raw, s->n_dense);
    uint64_t rows = g->d->file->rows;
    size_t n = rows < MAX_QUANTILE_VALUES ? (size_t)rows : MAX_QUANTILE_VALUES;
    for (size_t f = 0; g->values && f < s->n_features; f++) {
        if (s->features[f].kind != FEATURE_ID ||
            s->plan->features[f].store != STORE_NUMBER)
            continue;
        ARENA_ARRAY(&g->arena, g->values[f], n + 1);
        g->needs_values = true;
    }
    return !g->arena.failed_bytes;
}

/* Every stride-th row, so that all parts of the data count alike. */
static void choose_stride(struct fit_counter *g, uint64_t rows)
{
    g->stride =
        g->needs_values ? (rows + MAX_QUANTILE_VALUES - 1) / MAX_QUANTILE_VALUES : 0;
}

enum status counter_create(const struct dataset *train, struct fit *f,
                           struct label_count *labels, struct fit_counter **out,
                           struct error *err)
{
    const struct schema *s = train->schema;
    struct fit_counter *g = mem_alloc(sizeof *g);
    if (!g) return no_memory(err);
    *g = (struct fit_counter){.fit = f, .d = train, .labels = labels};
    if (!allocate(g)) {
        counter_destroy(g);
        return no_memory(err);
    }
    size_t room = s->settings->data.dictionary_limit;
    for (size_t k = 0; k < s->n_one_hot; k++)
        g->levels[k] = level_count_make(s->features[s->plan->one_hot[k]].cfg->max_levels,
                                        room > LEAST_LEVELS ? room : LEAST_LEVELS);
    for (size_t k = 0; k < s->n_dense; k++)
        g->mean_known[k] = !f->columns[k].cfg->default_mean;
    for (size_t k = 0; k < s->settings->n_tasks; k++)
        labels[k] = (struct label_count){.low = INFINITY, .high = -INFINITY};
    if (!train->selected || train->file->rows <= MAX_QUANTILE_VALUES)
        choose_stride(g, train->file->rows);
    *out = g;
    return ST_OK;
}

void counter_destroy(struct fit_counter *g)
{
    if (!g) return;
    const struct schema *s = g->d->schema;
    for (size_t k = 0; g->levels && k < s->n_one_hot; k++)
        level_count_close(&g->levels[k]);
    arena_close(&g->arena);
    mem_free(g);
}

static void end_pass(struct fit_counter *g)
{
    const struct schema *s = g->fit->schema;
    for (size_t k = 0; k < s->n_dense; k++)
        if (!is_done(g, k)) take_statistics(g, k);
    memset(g->moments, 0, s->n_dense * sizeof *g->moments);
    for (size_t k = 0; k < s->n_one_hot; k++)
        if (!g->levels[k].done) level_count_end_pass(&g->levels[k]);
    if (g->stride) g->needs_values = false;
    g->nth = 0;
    g->pass++;
}

/* The columns of the next pass; false: none is needed. */
static bool next_pass(const struct fit_counter *g, struct block_shape *shape)
{
    const struct prepared *p = g->d->file;
    bool needed[N_COLUMNS] = {[COL_NUMBERS] = g->needs_values || !g->pass}, any = false;
    for (int c = COL_LENGTHS; !g->pass && c <= COL_DURATIONS; c++) needed[c] = true;
    for (size_t k = 0; k < p->schema->n_dense; k++) needed[COL_NUMBERS] |= !is_done(g, k);
    for (size_t k = 0; k < p->schema->n_one_hot; k++) {
        needed[COL_ONE_HOT] |= !g->levels[k].done;
        needed[COL_KEYS] |= !g->levels[k].done && !p->levels[k];
    }
    for (int c = 0; c < N_COLUMNS; c++) {
        shape->width[c] = needed[c] ? p->shape.width[c] : 0;
        any |= needed[c];
    }
    return any;
}

static enum status read_pass(struct fit_counter *g, const struct block_shape *shape,
                             struct error *err)
{
    struct block *rows;
    TRY(block_create(shape, &rows, err));
    choose_stride(g, dataset_rows(g->d));
    enum status st = ST_OK;
    for (uint64_t b = 0; b < g->d->file->n_blocks && st == ST_OK; b++) {
        if (g->d->before[b] == g->d->before[b + 1]) continue;
        st = prepared_read(g->d->file, b, rows, err);
        if (st == ST_OK) st = counter_add(g, rows, b * BLOCK_ROWS, err);
    }
    block_destroy(rows);
    return st;
}

enum status counter_finish(struct fit_counter *g, struct error *err)
{
    if (g->nth) end_pass(g);
    for (struct block_shape shape = {0}; next_pass(g, &shape); end_pass(g))
        TRY(read_pass(g, &shape, err));
    for (size_t k = 0; k < g->fit->schema->n_dense; k++)
        g->fit->observed[k] =
            (struct fit_observed){(double)g->raw[k].n, g->raw[k].low, g->raw[k].high};
    fit_settle_constants(g->fit, dataset_rows(g->d));
    TRY(check_logs(g, err));
    take_lengths(g);
    TRY(take_borders(g, err));
    return take_levels(g, err);
}
