#include "model/metrics/progressive.h"

#include <math.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/kinds/loss.h"
#include "common/kinds/metric_numbers.h"
#include "common/math/exact_sum.h"
#include "common/math/fmath.h"
#include "common/math/target.h"

/* Logits and weights are fixed-point numbers with these units. */
enum { LOGIT_BITS = 20, BIN_BITS = 8, WEIGHT_BITS = 24, LARGEST_LOGIT = 16 };
enum { N_BINS = 2 * LARGEST_LOGIT << BIN_BITS };
static const float LARGEST_WEIGHT = 0x1p38f, LARGEST_VALUE = 0x1p40f;

struct bin {
    __int128_t weight, positive; /* sums of w and w y */
    __int128_t logit;            /* the sum of weight * logit over the bin's rows */
};

struct totals {
    __int128_t label_logit;                             /* the sum of weight * label * logit */
    struct exact_sum weight, label, entries[N_METRICS]; /* sums of weights, labels and per-row metrics */
    bool is_undefined[N_METRICS];
    uint64_t rows;
};

/* The most rows that are buffered to enter the histogram of logits together, since each training step pushes the
 * histogram out of the caches. */
enum { MOST_WAITING = 32768 };
struct waiting_row {
    float logit, label, weight;
};

struct task_sums {
    struct totals totals;
    struct bin *bins;            /* [N_BINS] the histogram of a binary task; NULL for any other */
    struct waiting_row *waiting; /* [MOST_WAITING] rows not yet in the bins; NULL without bins */
    size_t n_waiting;
    size_t entries[N_METRICS], n_entries; /* the metrics that are summed row by row */
};

struct progressive {
    const struct task_cfg *tasks;
    size_t n_tasks;
    struct task_sums *sums;
    struct buffer message;
    struct arena arena;
};

static void choose_entries(struct task_sums *s, enum loss_kind loss)
{
    for (size_t m = 0; m < N_METRICS; m++) {
        const bool is_in_bins = loss_is_binary(loss) && (m == METRIC_logloss || m == METRIC_pcoc);
        if (metric_entries[m]->of_example && metric_fits(m, loss) && !is_in_bins) s->entries[s->n_entries++] = m;
    }
}

enum status progressive_create(const struct task_cfg *tasks, size_t n_tasks, struct progressive **out,
                               struct error *err)
{
    struct progressive *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "metrics of a pass", sizeof *p);
    p->tasks = tasks;
    p->n_tasks = n_tasks;
    ARENA_ARRAY(&p->arena, p->sums, n_tasks);
    for (size_t k = 0; p->sums && k < n_tasks; k++) {
        choose_entries(&p->sums[k], tasks[k].loss);
        if (!loss_is_binary(tasks[k].loss)) continue;
        ARENA_ARRAY(&p->arena, p->sums[k].bins, N_BINS);
        ARENA_WITH(mem_array, &p->arena, p->sums[k].waiting, MOST_WAITING);
    }
    enum status st = arena_status(&p->arena, "metrics of a pass", err);
    if (st == ST_OK)
        *out = p;
    else
        progressive_destroy(p);
    return st;
}

void progressive_destroy(struct progressive *p)
{
    if (!p) return;
    buffer_close(&p->message);
    arena_close(&p->arena);
    mem_free(p);
}

/* ---- adding ---- */

static float within(float x, float limit)
{
    return x > limit ? limit : x < -limit ? -limit : x;
}

static void add_binary(struct task_sums *s, float z, float y, float w)
{
    int64_t logit = (int64_t)(within(z, LARGEST_VALUE) * (1 << LOGIT_BITS));
    float scaled = within(w, LARGEST_WEIGHT) * (1 << WEIGHT_BITS);
    int64_t weight = (int64_t)scaled, positive = (int64_t)(scaled * y);
    int64_t index = (logit >> (LOGIT_BITS - BIN_BITS)) + N_BINS / 2;
    struct bin *b = &s->bins[index < 0 ? 0 : index < N_BINS ? index : N_BINS - 1];
    b->weight += weight;
    b->positive += positive;
    b->logit += (__int128_t)weight * logit;
    s->totals.label_logit += (__int128_t)positive * logit;
}

static void add_waiting(struct task_sums *s)
{
    for (const struct waiting_row *r = s->waiting; s->n_waiting; r++, s->n_waiting--)
        add_binary(s, r->logit, r->label, r->weight);
}

static void add_entries(struct task_sums *s, double value, double z, double y, double w)
{
    struct totals *t = &s->totals;
    exact_sum_add(&t->weight, w, 1);
    exact_sum_add(&t->label, w * y, 1);
    for (size_t i = 0; i < s->n_entries; i++) {
        const double term = w * metric_entries[s->entries[i]]->of_example(value, z, y);
        t->is_undefined[i] |= !isfinite(term);
        if (isfinite(term)) exact_sum_add(&t->entries[i], term, 1);
    }
}

void progressive_add(struct progressive *p, size_t n, const float *logits, const float *labels, const float *weights,
                     const float *durations, const double *factors)
{
    for (size_t k = 0; k < p->n_tasks; k++) {
        struct task_sums *s = &p->sums[k];
        for (size_t i = k; i < n * p->n_tasks; i += p->n_tasks) {
            if (isnan(labels[i]) || weights[i] == 0 || !isfinite(logits[i])) continue;
            s->totals.rows++;
            if (s->bins) {
                s->waiting[s->n_waiting++] = (struct waiting_row){logits[i], labels[i], weights[i]};
                if (s->n_waiting == MOST_WAITING) add_waiting(s);
                if (!s->n_entries) continue;
            }
            double value = target_value(p->tasks[k].loss, (double)logits[i], durations ? (double)durations[i] : 1);
            if (factors) value *= factors[k];
            add_entries(s, fmin(value, (double)LARGEST_VALUE), (double)logits[i], (double)labels[i],
                        (double)weights[i]);
        }
    }
}

/* ---- joining the members ---- */

/* Packs the sums into a message. For each task it has the totals, then the index and contents of each histogram bin
 * in use, and N_BINS as an end mark. */
static void pack_sums(const struct progressive *p, struct buffer *out)
{
    for (const struct task_sums *s = p->sums; s < p->sums + p->n_tasks; s++) {
        buffer_add(out, &s->totals, sizeof s->totals);
        for (uint64_t i = 0; s->bins && i < N_BINS; i++) {
            if (!s->bins[i].weight) continue;
            buffer_add(out, &i, sizeof i);
            buffer_add(out, &s->bins[i], sizeof *s->bins);
        }
        buffer_add(out, &(uint64_t){N_BINS}, sizeof(uint64_t));
    }
}

static bool read_next(struct text *from, void *to, size_t bytes)
{
    if (from->n < bytes) return false;
    memcpy(to, from->s, bytes);
    *from = (struct text){from->s + bytes, from->n - bytes};
    return true;
}

static bool merge_task(struct task_sums *s, struct text *bytes)
{
    struct totals more, *t = &s->totals;
    if (!read_next(bytes, &more, sizeof more)) return false;
    t->rows += more.rows;
    t->label_logit += more.label_logit;
    exact_sum_merge(&t->weight, &more.weight);
    exact_sum_merge(&t->label, &more.label);
    for (size_t i = 0; i < s->n_entries; i++) {
        exact_sum_merge(&t->entries[i], &more.entries[i]);
        t->is_undefined[i] |= more.is_undefined[i];
    }
    for (uint64_t i; read_next(bytes, &i, sizeof i);) {
        struct bin b;
        if (i >= N_BINS) return true;
        if (!s->bins || !read_next(bytes, &b, sizeof b)) return false;
        s->bins[i].weight += b.weight;
        s->bins[i].positive += b.positive;
        s->bins[i].logit += b.logit;
    }
    return false;
}

static enum status merge(void *arg, size_t from, struct text bytes, struct error *err)
{
    struct progressive *p = arg;
    if (!from) return ST_OK;
    for (size_t k = 0; k < p->n_tasks; k++)
        if (!merge_task(&p->sums[k], &bytes))
            return error_set(err, ST_INTERNAL, "the metrics of worker %zu are truncated", from);
    return ST_OK;
}

/* ---- results ---- */

static double ratio(double a, double b)
{
    return b > 0 ? a / b : (double)NAN;
}

static void finish_binary(const struct task_sums *s, struct metric_result *r)
{
    double positives = 0, negatives = 0, pairs = 0, scores = 0;
    double loss = -(double)s->totals.label_logit / (1 << LOGIT_BITS);
    for (const struct bin *b = s->bins; b < s->bins + N_BINS; b++) {
        if (!b->weight) continue;
        double weight = (double)b->weight, positive = (double)b->positive;
        double z = (double)b->logit / weight / (1 << LOGIT_BITS);
        loss += weight * fmath_softplus(z);
        scores += weight * fmath_sigmoid(z);
        pairs += positive * (negatives + (weight - positive) / 2);
        positives += positive;
        negatives += weight - positive;
    }
    r->label_mean = ratio(positives, positives + negatives);
    r->auc = ratio(pairs, positives * negatives);
    r->logloss = ratio(loss, positives + negatives);
    r->pcoc = ratio(scores, positives);
}

static void finish_entries(const struct task_sums *s, struct metric_result *r)
{
    const struct totals *t = &s->totals;
    double weight = exact_sum_value(&t->weight), labels = exact_sum_value(&t->label);
    r->label_mean = ratio(labels, weight);
    for (size_t i = 0; i < s->n_entries; i++) {
        if (t->is_undefined[i]) continue;
        const struct metric_totals totals = {exact_sum_value(&t->entries[i]), labels, weight};
        metric_put(r, (struct metric_at){s->entries[i], 0}, metric_finish(s->entries[i], totals));
    }
}

enum status progressive_take(struct progressive *p, const struct team *team, struct metric_result *out,
                             struct error *err)
{
    for (size_t k = 0; k < p->n_tasks; k++) add_waiting(&p->sums[k]);
    buffer_clear(&p->message);
    if (team_self(team)) pack_sums(p, &p->message);
    TRY(team_gather(team, &p->message, merge, p, err));
    for (size_t k = 0; k < p->n_tasks; k++) {
        struct task_sums *s = &p->sums[k];
        struct metric_result *r = &out[k];
        *r = metric_unmeasured(s->totals.rows);
        finish_entries(s, r);
        if (s->bins) {
            finish_binary(s, r);
            memset(s->bins, 0, N_BINS * sizeof *s->bins);
        }
        s->totals = (struct totals){0};
    }
    return ST_OK;
}
