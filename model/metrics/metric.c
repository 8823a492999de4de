#include "model/metrics/metric.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/base/partition.h"
#include "common/base/smaller.h"
#include "common/kinds/metric_numbers.h"
#include "model/metrics/metric_error.h"
#include "model/metrics/metric_rank.h"

/* Values that some row has, and that rule out some metrics. */
enum { SEEN_NAN_SCORE = 1, SEEN_FRACTION = 2, SEEN_NEGATIVE = 4, SEEN_ABOVE_ONE = 8 };

/* The weighted sum of a metric's values, and for its error the sums of squared weights times the value,
 * its square, and its product with the label. */
struct entry_sums {
    double sum, value, square, product;
};

/* Sums of one block and task. */
struct sums {
    struct entry_sums entries[N_METRICS]; /* of the metrics with `of_example` */
    double labels, squared_labels, weight;
    double positives; /* unweighted */
    struct metric_moments label_moments;
    uint64_t rows, zeros, ungrouped, seen;
};

struct metric_block {
    uint64_t index;
    size_t n;
    struct sums *sums;      /* [K] */
    float *scores, *labels; /* [n, K] */
    float *weights;         /* [n, K] or NULL */
    uint64_t *group;        /* [n] or NULL */
    double *named;          /* [n, n_named] or NULL */
};

struct metric {
    struct arena arena; /* owns the arrays of the blocks */
    size_t n_tasks, n_blocks, cap;
    struct metric_block *blocks;
    struct sizes_cfg top_k;
    size_t n_named, n_named_tasks, n_grouped_tasks, n_error_tasks, more_threads;
    bool has_missing_group;
    uint64_t missing_group;
};

/* ---- collecting ---- */

enum status metric_create(size_t n_tasks, struct metric **out, struct error *err)
{
    struct metric *m = *out = mem_zeroed(1, sizeof *m);
    if (m == NULL) return mem_error(err, "metrics", sizeof *m);
    m->n_tasks = m->n_grouped_tasks = n_tasks;
    return ST_OK;
}

void metric_set_top_k(struct metric *m, struct sizes_cfg top_k)
{
    m->top_k = top_k;
}

void metric_set_missing_group(struct metric *m, uint64_t key)
{
    m->has_missing_group = true;
    m->missing_group = key;
}

void metric_set_grouped_tasks(struct metric *m, size_t n)
{
    m->n_grouped_tasks = n;
}

void metric_set_error_tasks(struct metric *m, size_t n)
{
    m->n_error_tasks = n;
}

void metric_set_threads(struct metric *m, size_t n)
{
    assert(n > 0);
    m->more_threads = n - 1;
}

void metric_set_named(struct metric *m, size_t n, size_t n_tasks)
{
    assert(n <= MOST_NAMED_SCORES && m->n_blocks == 0);
    m->n_named = n;
    m->n_named_tasks = n_tasks;
}

void metric_destroy(struct metric *m)
{
    if (m == NULL) return;
    arena_close(&m->arena);
    mem_free(m->blocks);
    mem_free(m);
}

/* A new block with arrays for n rows at the end of the list. */
static enum status block_new(struct metric *m, uint64_t index, size_t n, bool weighted,
                             bool grouped, struct metric_block **out, struct error *err)
{
    size_t K = m->n_tasks;
    TRY(ARRAY_NEED(m->blocks, m->cap, m->n_blocks + 1, "metrics", err));
    struct metric_block *b = *out = &m->blocks[m->n_blocks];
    *b = (struct metric_block){.index = index, .n = n};
    ARENA_ARRAY(&m->arena, b->sums, K);
    ARENA_WITH(mem_array, &m->arena, b->scores, n * K);
    ARENA_WITH(mem_array, &m->arena, b->labels, n * K);
    if (weighted) ARENA_WITH(mem_array, &m->arena, b->weights, n * K);
    if (grouped) ARENA_WITH(mem_array, &m->arena, b->group, n);
    if (m->n_named) ARENA_ARRAY(&m->arena, b->named, n * m->n_named);
    TRY(arena_status(&m->arena, "metrics", err));
    m->n_blocks++;
    return ST_OK;
}

enum { CHUNK_ROWS = 256 };

/* An example that counts for a task. */
struct counted {
    double score, logit, label, weight;
};

static void sums_add(struct sums *s, const struct counted *c)
{
    const double y = c->label, weight = c->weight;
    metric_moments_add(&s->label_moments, weight * weight, y);
    s->weight += weight;
    s->rows++;
    if (isnan(c->score)) s->seen |= SEEN_NAN_SCORE;
    if (y == 0) {
        s->zeros++;
        return;
    }
    s->labels += weight * y;
    s->squared_labels += weight * (y * y);
    s->positives += y;
    s->seen |= y < 0 ? SEEN_NEGATIVE : y < 1 ? SEEN_FRACTION : y > 1 ? SEEN_ABOVE_ONE : 0u;
}

/* The calls have a loop of their own, so that the sums stay in registers. */
static struct entry_sums add_examples(struct entry_sums s, const struct metric_entry *e,
                                      const struct counted *c, size_t n)
{
    double values[CHUNK_ROWS];
    for (size_t i = 0; i < n; i++) values[i] = e->of_example(c[i].score, c[i].logit, c[i].label);
    for (size_t i = 0; i < n; i++) {
        const double weighted = c[i].weight * values[i], twice_weighted = c[i].weight * weighted;
        s.sum += weighted;
        s.value += twice_weighted;
        s.square += weighted * weighted;
        s.product += twice_weighted * c[i].label;
    }
    return s;
}

static struct sums sum_task(const struct metric *m, const struct metric_block *b, const float *logits, size_t task)
{
    const uint64_t *group = m->has_missing_group ? b->group : NULL;
    struct sums s = {0};
    for (size_t row = 0, at = task; row < b->n;) {
        struct counted chunk[CHUNK_ROWS];
        size_t n = 0;
        for (const size_t end = smaller(b->n, row + CHUNK_ROWS); row < end; row++, at += m->n_tasks) {
            const double weight = b->weights != NULL ? (double)b->weights[at] : 1;
            if (isnan(b->labels[at]) || weight == 0) continue;
            chunk[n] = (struct counted){(double)b->scores[at], logits ? (double)logits[at] : 0,
                                        (double)b->labels[at], weight};
            sums_add(&s, &chunk[n++]);
            s.ungrouped += group != NULL && group[row] == m->missing_group;
        }
        for (size_t i = 0; i < N_METRICS; i++) {
            if (!metric_entries[i]->of_example) continue;
            if (logits) s.entries[i] = add_examples(s.entries[i], metric_entries[i], chunk, n);
            else s.entries[i].sum = (double)NAN;
        }
    }
    return s;
}

static bool has_label(const float *labels, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!isnan(labels[i])) return true;
    return false;
}

enum status metric_add(struct metric *m, uint64_t block, size_t n, const float *scores,
                       const float *logits, const float *labels, const float *weights,
                       const uint64_t *group, struct error *err)
{
    struct metric_block *b;
    size_t K = m->n_tasks;
    if (!has_label(labels, n * K)) return ST_OK;
    TRY(block_new(m, block, n, weights != NULL, group != NULL, &b, err));
    memcpy(b->scores, scores, n * K * sizeof *scores);
    memcpy(b->labels, labels, n * K * sizeof *labels);
    if (weights != NULL) memcpy(b->weights, weights, n * K * sizeof *weights);
    if (group != NULL) memcpy(b->group, group, n * sizeof *group);
    for (size_t k = 0; k < K; k++) b->sums[k] = sum_task(m, b, logits, k);
    return ST_OK;
}

enum status metric_take_blocks(struct metric *m, struct metric *from, struct error *err)
{
    assert(m->n_tasks == from->n_tasks && m->n_named == from->n_named);
    TRY(ARRAY_NEED(m->blocks, m->cap, m->n_blocks + from->n_blocks + 1, "metrics", err));
    for (size_t i = 0; i < from->n_blocks; i++) m->blocks[m->n_blocks++] = from->blocks[i];
    from->n_blocks = 0;
    return ST_OK;
}

void metric_add_named(struct metric *m, uint64_t block, const double *named)
{
    struct metric_block *b = m->n_blocks ? &m->blocks[m->n_blocks - 1] : NULL;
    if (b == NULL || b->index != block) return; /* it had no label */
    for (size_t i = 0; i < b->n * m->n_named; i++)
        b->named[i] = isnan(named[i]) ? -(double)INFINITY : named[i];
}

uint64_t metric_n_rows(const struct metric *m)
{
    uint64_t n = 0;
    for (size_t i = 0; i < m->n_blocks; i++) n += m->blocks[i].n;
    return n;
}

/* ---- sending: the number of blocks, then each one's head and arrays ---- */

struct block_head {
    uint64_t index, n, weighted, grouped;
};

void metric_pack(const struct metric *m, struct buffer *out)
{
    size_t K = m->n_tasks;
    buffer_add(out, &m->n_blocks, sizeof m->n_blocks);
    for (size_t i = 0; i < m->n_blocks; i++) {
        const struct metric_block *b = &m->blocks[i];
        const struct block_head head = {b->index, b->n, b->weights != NULL, b->group != NULL};
        buffer_add(out, &head, sizeof head);
        buffer_add(out, b->sums, K * sizeof *b->sums);
        buffer_add(out, b->scores, b->n * K * sizeof *b->scores);
        buffer_add(out, b->labels, b->n * K * sizeof *b->labels);
        if (head.weighted) buffer_add(out, b->weights, b->n * K * sizeof *b->weights);
        if (head.grouped) buffer_add(out, b->group, b->n * sizeof *b->group);
        if (m->n_named) buffer_add(out, b->named, b->n * m->n_named * sizeof *b->named);
    }
}

static void take(const char **from, void *to, size_t bytes)
{
    memcpy(to, *from, bytes);
    *from += bytes;
}

enum status metric_unpack(struct metric *m, const char **bytes, struct error *err)
{
    size_t K = m->n_tasks, n_blocks;
    take(bytes, &n_blocks, sizeof n_blocks);
    for (size_t i = 0; i < n_blocks; i++) {
        struct block_head head;
        struct metric_block *b;
        take(bytes, &head, sizeof head);
        TRY(block_new(m, head.index, head.n, head.weighted, head.grouped, &b, err));
        take(bytes, b->sums, K * sizeof *b->sums);
        take(bytes, b->scores, b->n * K * sizeof *b->scores);
        take(bytes, b->labels, b->n * K * sizeof *b->labels);
        if (head.weighted) take(bytes, b->weights, b->n * K * sizeof *b->weights);
        if (head.grouped) take(bytes, b->group, b->n * sizeof *b->group);
        if (m->n_named) take(bytes, b->named, b->n * m->n_named * sizeof *b->named);
    }
    return ST_OK;
}

/* ---- sums over all blocks of all members ---- */

struct totals {
    uint64_t next_block;          /* the lowest index that may follow */
    bool misplaced, grouped;      /* some block is out of order, or has groups */
    struct sums tasks[];
};

struct finalizing {
    const struct metric *metric;
    struct totals *totals;
    uint64_t *rows_before; /* [n_tasks] at the members before this one */
    struct metric_share share;
    size_t *first_rows; /* [n_blocks + 1] of each block in the share */
};

static int compare_blocks(const void *left, const void *right)
{
    const struct metric_block *a = left, *b = right;
    return (a->index > b->index) - (a->index < b->index);
}

static void sums_join(struct sums *s, const struct sums *more)
{
    for (size_t i = 0; i < N_METRICS; i++) {
        s->entries[i].sum += more->entries[i].sum;
        s->entries[i].value += more->entries[i].value;
        s->entries[i].square += more->entries[i].square;
        s->entries[i].product += more->entries[i].product;
    }
    metric_moments_join(&s->label_moments, more->label_moments);
    s->zeros += more->zeros;
    s->labels += more->labels;
    s->squared_labels += more->squared_labels;
    s->weight += more->weight;
    s->positives += more->positives;
    s->rows += more->rows;
    s->ungrouped += more->ungrouped;
    s->seen |= more->seen;
}

static void add_own_blocks(void *arg, void *state)
{
    struct finalizing *f = arg;
    struct totals *t = state;
    const struct metric *m = f->metric;
    for (size_t k = 0; k < m->n_tasks; k++) f->rows_before[k] = t->tasks[k].rows;
    for (size_t i = 0; i < m->n_blocks; i++) {
        const struct metric_block *b = &m->blocks[i];
        t->misplaced |= b->index < t->next_block;
        t->next_block = b->index + 1;
        t->grouped |= b->group != NULL;
        for (size_t k = 0; k < m->n_tasks; k++) sums_join(&t->tasks[k], &b->sums[k]);
    }
}

/* Sets the metrics that need no sorting, and the others to NaN. */
static void set_means(const struct metric *m, const struct sums *s, struct metric_result *out)
{
    double n = s->weight > 0 ? s->weight : (double)NAN;
    double mean = s->labels / n, variance = s->squared_labels / n - mean * mean;
    *out = metric_unmeasured(s->rows);
    out->label_mean = mean;
    out->label_variance = variance < 0 ? 0 : variance;
    out->positives = s->positives;
    out->ungrouped = s->ungrouped;
    out->n_top = m->top_k.n;
    for (size_t i = 0; i < out->n_top; i++) out->top[i].k = m->top_k.v[i];
    for (size_t i = 0; i < N_METRICS; i++) {
        if (!metric_entries[i]->of_example) continue;
        const struct entry_sums *e = &s->entries[i];
        const struct metric_totals totals = {e->sum, s->labels, s->weight};
        const struct metric_moments values = {s->label_moments.weight, e->value, e->square};
        metric_put(out, (struct metric_at){i, 0}, metric_finish(i, totals));
        out->errors[i][0] = metric_example_error(i, totals, values, s->label_moments, e->product);
    }
}

/* ---- metrics of the order ---- */

#define OWN_SCORE SIZE_MAX

struct collecting {
    const struct finalizing *finalizing;
    size_t task, named;
};

static void collect_blocks(void *collecting, size_t thread)
{
    const struct collecting *c = collecting;
    const struct finalizing *f = c->finalizing;
    const struct metric *m = f->metric;
    const size_t k = c->task, named = c->named;
    const struct range own = partition_part(m->n_blocks, thread, metric_n_threads(&f->share));
    struct metric_row *to = f->share.rows + f->first_rows[own.first];
    for (size_t i = own.first; i < own.end; i++) {
        const struct metric_block *b = &m->blocks[i];
        for (size_t row = 0, at = k; row < b->n; row++, at += m->n_tasks) {
            float weight = b->weights != NULL ? b->weights[at] : 1;
            uint64_t group = b->group != NULL ? b->group[row] : 0;
            if (isnan(b->labels[at]) || weight == 0) continue;
            *to = (struct metric_row){{[WORD_SCORE] = metric_word_of(b->scores[at]),
                                       [WORD_LABEL] = metric_word_of(b->labels[at]),
                                       [WORD_GROUP] = (uint32_t)group,
                                       [WORD_GROUP_HIGH] = (uint32_t)(group >> 32)},
                                      weight};
            if (named != OWN_SCORE) metric_set_wide_score(to, b->named[row * m->n_named + named]);
            to++;
        }
    }
    assert(to == f->share.rows + f->first_rows[own.end]);
}

/* Fills the share with this member's rows that count for task k. They get a named score, or
 * with OWN_SCORE the task's predictions. */
static void collect(struct finalizing *f, size_t k, size_t named)
{
    const struct metric *m = f->metric;
    for (size_t i = 0; i < m->n_blocks; i++) f->first_rows[i + 1] = f->first_rows[i] + m->blocks[i].sums[k].rows;
    f->share.n = f->first_rows[m->n_blocks];
    metric_run(&f->share, collect_blocks, &(struct collecting){f, k, named});
}

static enum status rank_named(struct finalizing *f, size_t k, const struct metric_grouping *which,
                              struct metric_result *out, struct error *err)
{
    struct metric_result under = *out;
    struct metric_grouping by_named = *which;
    by_named.wide = true;
    for (; out->n_named < f->metric->n_named; out->n_named++) {
        struct metric_named *named = &out->named[out->n_named];
        collect(f, k, out->n_named);
        TRY(metric_rank_groups(&f->share, &by_named, &under, err));
        named->gauc = under.gauc;
        named->gxauc = which->gxauc ? under.gxauc : under.gauc;
        named->gauc_error = under.errors[METRIC_gauc][0];
        named->gxauc_error = under.errors[which->gxauc ? METRIC_gxauc : METRIC_gauc][0];
        for (size_t i = 0; i < out->n_top; i++) {
            named->ndcg[i] = under.top[i].ndcg;
            named->ndcg_error[i] = under.top[i].ndcg_error;
        }
    }
    return ST_OK;
}

static enum status rank_task(struct finalizing *f, size_t k, struct metric_result *out,
                             struct error *err)
{
    const struct metric *m = f->metric;
    const struct sums *s = &f->totals->tasks[k];
    if (s->rows == 0 || s->seen & SEEN_NAN_SCORE) return ST_OK;
    bool has_auc = !(s->seen & (SEEN_NEGATIVE | SEEN_ABOVE_ONE));
    bool two_classes = s->seen == 0; /* then XAUC equals AUC */
    const struct metric_grouping which = {.gauc = has_auc,
                                          .gxauc = !two_classes,
                                          .has_classes = two_classes,
                                          .top = m->top_k.n > 0 && !(s->seen & SEEN_NEGATIVE),
                                          .missing = m->has_missing_group ? &m->missing_group : NULL};
    collect(f, k, OWN_SCORE);
    f->share.first = f->rows_before[k];
    f->share.total = s->rows;
    if (has_auc) TRY(metric_rank_auc(&f->share, k < m->n_error_tasks, out, err));
    if (!two_classes) TRY(metric_rank_xauc(&f->share, out, err));
    if (!two_classes && k < m->n_error_tasks)
        TRY(metric_xauc_error(&f->share, s->zeros, &out->errors[METRIC_xauc][0], err));
    if (f->totals->grouped && k < m->n_grouped_tasks) TRY(metric_rank_groups(&f->share, &which, out, err));
    if (f->totals->grouped && k < m->n_named_tasks) TRY(rank_named(f, k, &which, out, err));
    if (two_classes) {
        out->xauc = out->auc;
        out->gxauc = out->gauc;
        out->gxauc_groups = out->groups;
        out->errors[METRIC_xauc][0] = out->errors[METRIC_auc][0];
        out->errors[METRIC_gxauc][0] = out->errors[METRIC_gauc][0];
    }
    return ST_OK;
}

static enum status tell_results(const struct team *team, struct metric_result *results, size_t n,
                                struct error *err)
{
    struct buffer b = {0};
    buffer_add(&b, results, n * sizeof *results);
    enum status st = team_tell(team, &b, err);
    if (st == ST_OK) memcpy(results, b.text, n * sizeof *results);
    buffer_close(&b);
    return st;
}

static enum status finalize(struct finalizing *f, size_t totals_bytes, struct metric_result *out,
                            struct error *err)
{
    const struct metric *m = f->metric;
    TRY(team_fold(f->share.team, f->totals, totals_bytes, add_own_blocks, f, err));
    if (f->totals->misplaced)
        return error_set(err, ST_INTERNAL,
                         "metrics: a block of the examples was scored twice or by the wrong worker");
    for (size_t k = 0; k < m->n_tasks; k++) {
        set_means(m, &f->totals->tasks[k], &out[k]);
        TRY(rank_task(f, k, &out[k], err));
    }
    return tell_results(f->share.team, out, m->n_tasks, err);
}

enum status metric_finalize(struct metric *m, const struct team *team, struct metric_result *out,
                            struct error *err)
{
    struct arena arena = {0};
    struct finalizing f = {.metric = m, .share = {.team = team}};
    size_t n = metric_n_rows(m), totals_bytes = sizeof *f.totals + m->n_tasks * sizeof *f.totals->tasks;
    if (m->n_blocks > 1) qsort(m->blocks, m->n_blocks, sizeof *m->blocks, compare_blocks);
    f.totals = arena_own(&arena, mem_zeroed(1, totals_bytes), 1, totals_bytes);
    ARENA_ARRAY(&arena, f.rows_before, m->n_tasks);
    ARENA_ARRAY(&arena, f.first_rows, m->n_blocks + 1);
    ARENA_WITH(mem_huge, &arena, f.share.rows, n);
    ARENA_WITH(mem_array, &arena, f.share.part, n);
    ARENA_WITH(mem_array, &arena, f.share.order, n);
    const size_t n_threads = 1 + smaller(m->more_threads, n / METRIC_PART_ROWS);
    enum status st = arena_status(&arena, "metrics", err);
    if (st == ST_OK && n_threads > 1) st = threads_create_up_to(n_threads, &f.share.threads, err);
    st = team_agree(team, st, err);
    if (st == ST_OK) st = finalize(&f, totals_bytes, out, err);
    threads_destroy(f.share.threads);
    arena_close(&arena);
    return st;
}
