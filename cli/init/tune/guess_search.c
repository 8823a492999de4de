/* A greedy search: each step changes one aspect of the best plan so far, and keeps the
 * change if the held-out score improves. */
#include "cli/init/tune/guess_search.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/tune/guess_trial_runner.h"
#include "common/base/clock.h"
#include "common/base/log.h"

/* A trial samples about TRIAL_ROWS rows. With fewer than LEAST_ROWS, scores are noise. */
enum { TRIAL_ROWS = 30000, LEAST_ROWS = 300 };
/* Smaller data are cross-validated, because one small validation set is too noisy. */
enum { ROWS_FOR_VALID = 20000 };
/* Bin edges that are fitted on fewer rows are noise. */
enum { ROWS_FOR_EDGES = 1000 };
/* The length of a run whose learning rate decays to 0. */
enum { UPDATES = 1800 };
/* The user is waiting: no trial starts after this much processor time or wall-clock time. */
static const double cpu_limit = 30, clock_limit = 60;

struct search {
    struct guess *g;
    struct trial_runner *runner;
    double rows;               /* training rows of one trial */
    double began, used_before; /* wall-clock and processor seconds at the start */
    double first, best;        /* scores, higher is better; NaN until a trial succeeds */
    size_t epoch;              /* the best epoch of the best trial */
    size_t n_tried;
};

/* ---- the sample ---- */

static double sampled_rows(const struct guess *g)
{
    return g->rows < TRIAL_ROWS * 1.5 ? g->rows : TRIAL_ROWS;
}

/* The row filter of the trials. Small data are not sampled. */
static const char *sample_filter(struct guess *g)
{
    const char *where = g->data.train.where.text, *hash = guess_row_hash(g);
    double share = g->rows / TRIAL_ROWS;
    if (share < 1.5 || !hash) return where;
    const char *part = guess_print(g, "%s %% %.0f == 1", hash, ceil(share));
    return where ? guess_print(g, "(%s) and (%s)", where, part) : part;
}

/* ---- the variants ---- */

/* The improvement that a variant must reach. On small data a small gain is noise. */
static double least_gain(const struct guess *g)
{
    return g->rows < 2000 ? 1 / g->rows : 0.0005;
}

static double seconds_left(const struct search *t)
{
    if (clock_seconds() - t->began > clock_limit) return 0;
    return cpu_limit - (trial_runner_seconds() - t->used_before);
}

/* Trains the plan, and makes it g->plan if it beats the best score so far. */
static enum status attempt(struct search *t, const struct guess_plan *plan,
                           struct error *err)
{
    struct guess *g = t->g;
    const struct guess_plan before = g->plan;
    struct trial_result o;
    double left = seconds_left(t);
    if (left < 1) return ST_OK;
    g->plan = *plan;
    if (plan->updates) TRY(guess_plan_updates(g, t->rows, err));
    TRY(trial_runner_train(t->runner, left, &o, err));
    double score = plan->updates ? o.last : o.best;
    log_line(LOG_DEBUG, "init",
             "trial with %s%s%zu quantile buckets, layers [%s], %s, %zu decay steps, "
             "dropout %g: score %.5f, best epoch %zu of %s",
             plan->no_numbers ? "bucketized numbers only, " : "",
             plan->tree_buckets ? "tree buckets, " : "", plan->buckets,
             plan->expert ? plan->expert : plan->bottom, plan->optimizer, plan->updates,
             plan->dropout, score, o.epoch, g->plan.epochs);
    t->n_tried++;
    if (isnan(t->first)) t->first = score;
    if (isnan(score) || (!isnan(t->best) && score <= t->best + least_gain(g))) {
        g->plan = before;
        return ST_OK;
    }
    t->best = score;
    t->epoch = o.epoch;
    return ST_OK;
}

/* Counts the numeric columns, or only those without signal. */
static size_t count_numbers(const struct guess *g, bool weak)
{
    size_t n = 0;
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        n += c->kind == GUESS_NUMBER && c->width == 1 && (c->weak || !weak);
    }
    return n;
}

static size_t count_ids(const struct guess *g, bool unsure)
{
    size_t n = 0;
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        n += (c->kind == GUESS_ID || c->kind == GUESS_LIST) && (c->unsure || !unsure);
    }
    return n;
}

static struct guess_plan with_size(const struct guess_plan *p, const char *bottom,
                                   const char *expert, double dropout)
{
    struct guess_plan out = *p;
    if (p->expert)
        out.expert = expert;
    else
        out.bottom = bottom;
    out.dropout = dropout;
    return out;
}

/* A small network with a decaying learning rate and no buckets. It trains quickly, so it
 * is the starting point for comparing features. */
static struct guess_plan baseline(const struct guess_plan *p)
{
    struct guess_plan out = with_size(p, "64, 32", "32", 0.1);
    out.updates = UPDATES;
    out.optimizer = out.table_optimizer = "adam: {lr: 0.002}";
    out.buckets = 0;
    return out;
}

/* Tries a larger network, and then the current one with bucketized numbers only. */
static enum status try_wide_or_bucketized(struct search *t, struct error *err)
{
    struct guess *g = t->g;
    const struct guess_plan before = g->plan;
    struct guess_plan p = with_size(&before, "256, 128", "128", 0.4);
    TRY(attempt(t, &p, err));
    if (!count_numbers(g, false) || g->sparse || g->rows < ROWS_FOR_EDGES) return ST_OK;
    p = before;
    p.buckets = 0;
    p.tree_buckets = p.no_numbers = true;
    return attempt(t, &p, err);
}

/* Tries buckets in addition to the numbers: with edges from trees, and with quantiles. */
static enum status try_extra_buckets(struct search *t, size_t buckets, struct error *err)
{
    struct guess *g = t->g;
    struct guess_plan p = g->plan;
    if (!count_numbers(g, false) || g->sparse) return ST_OK;
    p.buckets = 0;
    p.tree_buckets = true;
    p.no_numbers = false;
    if (g->rows >= ROWS_FOR_EDGES) TRY(attempt(t, &p, err));
    p.tree_buckets = false;
    p.buckets = g->plan.buckets ? 0 : buckets;
    return attempt(t, &p, err);
}

/* Toggles the numeric columns in which trees found no signal. */
static enum status try_screening(struct search *t, struct error *err)
{
    size_t weak = count_numbers(t->g, true);
    if (!weak || weak == count_numbers(t->g, false)) return ST_OK;
    struct guess_plan p = t->g->plan;
    p.screened = !p.screened;
    return attempt(t, &p, err);
}

/* Tries ambiguous integer columns as ids only, and as numbers only. */
static enum status try_amounts(struct search *t, struct error *err)
{
    for (size_t i = 0; count_ids(t->g, true) && i < 2; i++) {
        struct guess_plan p = t->g->plan;
        p.amounts = i ? AMOUNTS_AS_NUMBERS : AMOUNTS_AS_IDS;
        TRY(attempt(t, &p, err));
    }
    return ST_OK;
}

static enum status try_sizes(struct search *t, struct error *err)
{
    const struct guess_plan before = t->g->plan;
    struct guess_plan p = with_size(&before, "256, 128", "128", 0.2);
    if (before.dropout != p.dropout) TRY(attempt(t, &p, err));
    if (before.dropout == 0.4) return ST_OK;
    p.dropout = 0.4;
    return attempt(t, &p, err);
}

/* Tries twice as many updates, and half as many if that does not help. */
static enum status try_updates(struct search *t, struct error *err)
{
    struct guess_plan p = t->g->plan;
    size_t before = p.updates;
    if (!before) return ST_OK;
    p.updates = 2 * before;
    TRY(attempt(t, &p, err));
    if (t->g->plan.updates != before) return ST_OK;
    p.updates = before / 2;
    return attempt(t, &p, err);
}

/* The steps are ordered by their usual gain, because time may run out before the last. */
static enum status try_all(struct search *t, struct error *err)
{
    const struct guess_plan defaults = t->g->plan;
    struct guess_plan p = baseline(&defaults);
    /* Many columns without signal would use up the time budget, so start without them. */
    size_t weak = count_numbers(t->g, true), numbers = count_numbers(t->g, false);
    p.screened = 2 * weak > numbers && weak < numbers;
    TRY(attempt(t, &p, err));
    if (count_ids(t->g, false) || isnan(t->best)) TRY(attempt(t, &defaults, err));
    if (isnan(t->best)) return ST_OK;
    if (!t->g->plan.updates) {
        p = defaults;
        p.updates = UPDATES;
        p.optimizer = p.table_optimizer = "adam: {lr: 0.002}";
        TRY(attempt(t, &p, err));
    }
    TRY(try_screening(t, err));
    TRY(try_wide_or_bucketized(t, err));
    TRY(try_extra_buckets(t, defaults.buckets, err));
    TRY(try_sizes(t, err));
    TRY(try_amounts(t, err));
    return try_updates(t, err);
}

/* ---- the search ---- */

/* Adapts the draft to trials: a sample of the rows, scored on validation rows only. */
static void prepare_trials(struct guess *g, bool folds)
{
    g->data.train.where.text = sample_filter(g);
    g->data.eval.files.n = 0;
    if (!g->valid_where && !folds) g->valid_fraction = 0.2;
    g->plan.early_stop = true;
    g->plan.epochs = g->rows < ROWS_FOR_VALID ? "30" : "12";
    g->split_note = NULL;
}

static void describe_result(struct guess *g, const struct search *t)
{
    g->trial_note =
        guess_print(g,
                    "Best of %zu trial runs on %.0f rows: held-out %s %.4f (first trial: "
                    "%.4f). The trials chose the layer sizes, the learning rates and how "
                    "numeric columns are bucketized.",
                    t->n_tried, sampled_rows(g), t->best > 0 ? "AUC" : "error",
                    fabs(t->best), fabs(t->first));
}

/* If the trials saw all rows, they have fixed the training length, and the draft trains
 * on all rows without validation. After trials on a sample, early stopping must find the
 * length. */
static enum status set_training_length(struct guess *g, const struct search *t,
                                       size_t batch_size, struct error *err)
{
    assert(!isnan(t->best));
    bool sampled = g->rows >= TRIAL_ROWS * 1.5;
    if (g->plan.updates && !sampled) {
        TRY(guess_plan_updates(g, g->rows, err));
    } else if (g->rows < ROWS_FOR_VALID && g->whole && !g->valid_where) {
        g->plan.epochs = guess_print(g, "%zu", t->epoch);
        g->plan.early_stop = false;
    } else {
        g->plan.schedule = NULL;
        g->plan.batch_size = batch_size;
        return ST_OK;
    }
    g->valid_fraction = 0;
    g->valid_where = NULL;
    return ST_OK;
}

static enum status search_plan(struct search *t, const char *hash, struct error *err)
{
    struct guess *g = t->g, saved = *g;
    prepare_trials(g, hash != NULL);
    t->rows = sampled_rows(g) * (hash ? 2 / 3.0 : 0.8);
    enum status st = guess_bin_edges(g, err);
    if (st == ST_OK) st = try_all(t, err);
    if (st == ST_OK && hash)
        st = guess_bin_edges(g, err); /* The folds have overwritten the edges. */
    struct guess_plan plan = g->plan;
    *g = saved;
    TRY(st);
    if (isnan(t->best)) {
        log_line(LOG_WARN, "init",
                 "no trial run produced a score, so the draft uses default layer sizes "
                 "and learning rates");
        return ST_OK;
    }
    g->plan = plan;
    g->plan.early_stop = saved.plan.early_stop;
    g->plan.epochs = saved.plan.epochs;
    describe_result(g, t);
    return set_training_length(g, t, saved.plan.batch_size, err);
}

enum status guess_search(struct guess *g, struct error *err)
{
    if (g->rows < LEAST_ROWS || !guess_is_small(g)) return ST_OK;
    struct search t = {.g = g,
                       .began = clock_seconds(),
                       .used_before = trial_runner_seconds(),
                       .first = (double)NAN,
                       .best = (double)NAN};
    bool folds = !g->valid_where && g->rows < ROWS_FOR_VALID;
    const char *hash = folds ? guess_row_hash(g) : NULL;
    struct error why;
    if (trial_runner_open(g, hash, &t.runner, &why) != ST_OK) {
        log_line(LOG_WARN, "init",
                 "skipping the trial runs, so the draft uses default layer sizes and "
                 "learning rates: %s",
                 why.text);
        return ST_OK;
    }
    enum status st = search_plan(&t, hash, err);
    trial_runner_close(t.runner);
    return guess_status(g, st, err);
}
