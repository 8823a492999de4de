#include "worker/calibrate/factor_meter.h"

#include <math.h>

#include "common/base/cpu_account.h"
#include "common/base/smaller.h"
#include "common/math/fmath.h"
#include "data/feature/ranking/ranking.h"
#include "data/prepared/dataset_impl.h"
#include "data/prepared/read/label_uses.h"
#include "worker/calibrate/amount_tally.h"
#include "worker/hot/plan/hot_names.h"
#include "worker/hot/plan/rates.h"

#define WHAT "the factors of amounts"

enum {
    ROUND_BLOCKS = 16, /* blocks of rows that are scored at once; a followed job's pass samples only so many */
    LEAST_BLOCKS = 32, /* the fewest blocks of rows that a run samples */
    MOST_BLOCKS = 512,
    HEAVY = 4,              /* a heavy row has over so many times the mean weight */
    HEAVY_BLOCKS = 128,     /* the most blocks of such rows that a run samples for a task */
    HALF_LIFE_LABELS = 2000 /* the half-life, in new positive labels, of the sums of earlier runs and passes */
};
/* The sample of rows is large enough once the ratio of labels to predictions has this relative standard error. */
static const double ENOUGH_PRECISION = 0.02;

struct meter {
    struct session *session;
    struct scorer_spec scorer;
    const struct label_sample *heavy;
    uint64_t n_rows;              /* the rows of the sampled blocks */
    bool *is_due;                 /* [n_tasks] whether the task's factor is measured now */
    struct amount_tally *tallies; /* [n_tasks] the sums of labels and predictions so far */
    struct amount_sums *blocks;   /* [n_tasks, MOST_BLOCKS] each sampled block's sums, in the order of sampling */
    float *logits;                /* [ROUND_BLOCKS, SCORE_BLOCK, n_tasks] */
    struct arena arena;
};

/* ---- which tasks ---- */

/* Whether the task's own layers have learnt nothing up to this step. */
static bool is_frozen(const struct session *s, size_t task, uint64_t step)
{
    const uint8_t *trains = rates_sole_tasks(s->rates);
    if (trains) return !trains[task];
    size_t n, n_frozen = 0;
    const struct model_tensor *tensors = model_tensors(s->model, &n);
    for (size_t i = 0; s->rates && i < n; i++) {
        if (hot_task_of(s->spec.settings, tensors[i].name) != task) continue;
        const struct wire_rate *rate = &s->rates->v[s->rates->dense[tensors[i].offset]];
        if (rate->scale > 0 && rate->from < step) return false;
        n_frozen++;
    }
    return n_frozen > 0;
}

bool factor_meter_has_frozen(const struct session *s, uint64_t step)
{
    for (size_t k = 0; k < s->spec.settings->n_tasks; k++)
        if (is_frozen(s, k, step)) return true;
    return false;
}

static bool is_read_by_score(const struct ranking *r, size_t task)
{
    for (size_t i = 0; i < r->n_scores; i++)
        if (ranking_uses_task(r, i, task)) return true;
    return false;
}

enum status factor_meter_choose(const struct session *s, uint64_t step, bool *may_renew, struct error *err)
{
    struct ranking *ranking;
    TRY(ranking_create(s->spec.settings, NULL, 0, &ranking, err));
    for (size_t k = 0; k < s->spec.settings->n_tasks; k++)
        may_renew[k] = !is_frozen(s, k, step) && (s->factors->exists[k] || !is_read_by_score(ranking, k));
    ranking_destroy(ranking);
    return ST_OK;
}

static enum status choose_tasks(struct meter *m, uint64_t step, bool *has_any, struct error *err)
{
    const struct session *s = m->session;
    TRY(factor_meter_choose(s, step, m->is_due, err));
    for (size_t k = 0; k < s->spec.settings->n_tasks; k++) {
        m->is_due[k] &= session_measures_factor(s, k) && !label_uses_mislead(s->train->uses, k);
        *has_any |= m->is_due[k];
    }
    return ST_OK;
}

/* ---- heavy rows ---- */

static enum status open_heavy(struct factor_meter *f, const struct session *s, struct error *err)
{
    const size_t n_tasks = s->spec.settings->n_tasks;
    struct sampled_task *tasks;
    bool has_any = false;
    if (f->heavy.tasks) return ST_OK;
    ARENA_ARRAY(&f->arena, tasks, n_tasks);
    TRY(arena_status(&f->arena, WHAT, err));
    f->heavy = (struct label_sample){s->train, s->fit, tasks, .has_true_labels = true};
    for (size_t k = 0; k < n_tasks; k++)
        has_any |= tasks[k].is_wanted = session_measures_factor(s, k) && s->spec.settings->tasks[k].row_weight.text;
    if (!has_any) return ST_OK;
    TRY(label_sample_count(&f->heavy, err));
    for (struct sampled_task *t = tasks; t < tasks + n_tasks; t++) {
        t->is_wanted &= t->n_labels > 0;
        t->n_wanted = (size_t)SCORE_BLOCK * (session_follows(s) ? ROUND_BLOCKS : HEAVY_BLOCKS);
        t->least_weight = t->is_wanted ? HEAVY * t->weight / t->n_labels : 0;
    }
    return label_sample_read(&f->heavy, err);
}

static bool is_heavy(const struct meter *m, size_t task, float weight)
{
    return m->heavy->tasks[task].is_wanted && (double)weight > m->heavy->tasks[task].least_weight;
}

/* Adds a block of the heavy rows, so that they stand for the same share of all rows as the sampled blocks do. */
static void add_heavy_batch(struct meter *m, size_t block, const struct batch *b, const float *logits)
{
    const float *weights = m->heavy->weights + block * SCORE_BLOCK * b->n_tasks;
    const double share = (double)m->n_rows / (double)m->heavy->n_counted;
    for (size_t i = 0; i < b->n_rows * b->n_tasks; i++) {
        const size_t k = i % b->n_tasks;
        if (!m->is_due[k] || !(weights[i] > 0)) continue;
        const float weight = (float)((double)weights[i] * share / m->heavy->tasks[k].share);
        amount_tally_add(&m->tallies[k], b->labels[i], model_link(m->session->model, k, logits[i]), weight);
    }
}

/* ---- the sample ---- */

static void add_batch(struct meter *m, size_t place, const struct batch *b, const float *logits)
{
    const struct session *s = m->session;
    m->n_rows += b->n_rows;
    for (size_t k = 0; k < b->n_tasks; k++) {
        if (!m->is_due[k]) continue;
        struct amount_tally own = {0};
        for (size_t i = k; i < b->n_rows * b->n_tasks; i += b->n_tasks) {
            if (is_heavy(m, k, b->weights[i])) continue;
            const float prediction = model_link(s->model, k, logits[i]);
            amount_tally_add(&m->tallies[k], b->labels[i], prediction, b->weights[i]);
            amount_tally_add(&own, b->labels[i], prediction, b->weights[i]);
        }
        m->blocks[k * MOST_BLOCKS + place] = amount_tally_total(&own).sums;
    }
}

/* Opens a sampled block. `place` counts blocks in the order of sampling, which a stride spreads over the whole data. */
static enum status open_block(const struct meter *m, size_t place, struct scan **out, struct error *err)
{
    const struct session *s = m->session;
    const size_t n_blocks = scorer_n_blocks(s->train);
    const uint64_t first = place * golden_stride(n_blocks) % n_blocks * SCORE_BLOCK;
    return scan_open(s->train, s->fit, first, first + SCORE_BLOCK, SCORE_BLOCK, out, err);
}

static enum status open_heavy_block(const struct meter *m, size_t block, struct scan **out, struct error *err)
{
    const struct store *store = m->heavy->store;
    const uint64_t first = block * SCORE_BLOCK;
    return scan_open_stored(store, NULL, first, smaller(first + SCORE_BLOCK, store->n), SCORE_BLOCK, out, err);
}

/* Scores the blocks from `first` on, at most ROUND_BLOCKS and not beyond `end`, and sums their labels and predictions. */
static enum status add_round(struct meter *m, bool of_heavy, size_t first, size_t end, struct error *err)
{
    const size_t n = smaller(end - first, ROUND_BLOCKS);
    struct scan *scans[ROUND_BLOCKS] = {0};
    const struct batch *batches[ROUND_BLOCKS] = {0};
    enum status st = ST_OK;
    for (size_t i = 0; i < n && st == ST_OK; i++) {
        st = (of_heavy ? open_heavy_block : open_block)(m, first + i, &scans[i], err);
        if (st == ST_OK) st = scan_next(scans[i], &batches[i], err);
    }
    if (st == ST_OK) st = scorer_batches(&m->scorer, batches, n, m->logits, err);
    for (size_t i = 0; i < n; i++) {
        if (st == ST_OK && batches[i])
            (of_heavy ? add_heavy_batch : add_batch)(m, first + i, batches[i],
                                                     m->logits + i * SCORE_BLOCK * batches[i]->n_tasks);
        scan_close(scans[i]);
    }
    return st;
}

/* Whether the first n sampled blocks of rows estimate every due correction factor with a relative standard error
 * below ENOUGH_PRECISION. Each block counts as one observation, because the rows within a block may be correlated. */
static bool is_precise(const struct meter *m, size_t n)
{
    for (size_t k = 0; k < m->session->spec.settings->n_tasks; k++) {
        if (!m->is_due[k]) continue;
        const struct amount_sums all = amount_tally_total(&m->tallies[k]).sums, *blocks = m->blocks + k * MOST_BLOCKS;
        double squares = 0;
        for (size_t i = 0; i < n; i++) {
            const double error = blocks[i].labels / all.labels - blocks[i].predictions / all.predictions;
            squares += error * error;
        }
        if (!(sqrt(squares) < ENOUGH_PRECISION)) return false;
    }
    return true;
}

static enum status take_sample(struct meter *m, struct error *err)
{
    const size_t n_blocks = scorer_n_blocks(m->session->train);
    const size_t most = session_follows(m->session) ? ROUND_BLOCKS : MOST_BLOCKS,
                 end = n_blocks < most ? n_blocks : most;
    for (size_t i = 0; i < end && (i < LEAST_BLOCKS || !is_precise(m, i)); i += ROUND_BLOCKS)
        TRY(add_round(m, false, i, end, err));
    const size_t n_heavy = m->heavy->store ? (m->heavy->store->n + SCORE_BLOCK - 1) / SCORE_BLOCK : 0;
    for (size_t i = 0; i < n_heavy; i += ROUND_BLOCKS) TRY(add_round(m, true, i, n_heavy, err));
    return ST_OK;
}

/* ---- the factors ---- */

static void renew(struct session *s, size_t task, struct amount_total sample)
{
    struct factor_sums *sums = &s->factor_sums[task];
    const double keep = fmath_pow(0.5, sample.n_positive / HALF_LIFE_LABELS);
    sums->all = (struct amount_sums){keep * sums->earlier.labels + sample.sums.labels,
                                     keep * sums->earlier.predictions + sample.sums.predictions};
    if (session_follows(s)) sums->earlier = sums->all;
    const double factor = sums->all.labels / sums->all.predictions;
    if (factor > 0 && isfinite(factor)) factors_set(s->factors, task, factor);
}

static enum status measure(struct meter *m, struct factor_meter *f, uint64_t step, struct error *err)
{
    const size_t n_tasks = m->session->spec.settings->n_tasks;
    bool has_any = false;
    ARENA_ARRAY(&m->arena, m->is_due, n_tasks);
    ARENA_ARRAY(&m->arena, m->tallies, n_tasks);
    ARENA_ARRAY(&m->arena, m->blocks, n_tasks * MOST_BLOCKS);
    ARENA_WITH(mem_array, &m->arena, m->logits, n_tasks * ROUND_BLOCKS * SCORE_BLOCK);
    TRY(arena_status(&m->arena, WHAT, err));
    TRY(choose_tasks(m, step, &has_any, err));
    if (has_any) TRY(open_heavy(f, m->session, err));
    if (has_any) TRY(take_sample(m, err));
    for (size_t k = 0; k < n_tasks; k++)
        if (m->is_due[k]) renew(m->session, k, amount_tally_total(&m->tallies[k]));
    return ST_OK;
}

enum status factor_meter_run(struct factor_meter *f, struct session *s, const struct scorer_spec *scorer, uint64_t step,
                             struct error *err)
{
    bool has_amount = false;
    for (size_t k = 0; k < s->spec.settings->n_tasks; k++) has_amount |= session_measures_factor(s, k);
    if (!has_amount || !step) return ST_OK;
    struct meter m = {.session = s, .scorer = *scorer, .heavy = &f->heavy};
    m.scorer.data = s->train;
    const enum cpu_growth before = cpu_account_mark(CPU_CAPPED);
    const enum status st = measure(&m, f, step, err);
    cpu_account_mark(before);
    arena_close(&m.arena);
    return st;
}

void factor_meter_close(struct factor_meter *f)
{
    label_sample_close(&f->heavy);
    arena_close(&f->arena);
    *f = (struct factor_meter){0};
}
