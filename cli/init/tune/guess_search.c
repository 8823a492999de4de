#include "cli/init/tune/guess_search.h"

#include <math.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/tune/guess_trial_runner.h"
#include "common/base/clock.h"
#include "common/base/log.h"

/* Rows of a trial; fewer than LEAST_ROWS decide nothing. */
enum { TRIAL_ROWS = 30000, LEAST_ROWS = 300 };
/* Up to so many rows are cut in folds, each kept apart in turn: a part of few rows says
 * little. */
enum { ROWS_FOR_VALID = 20000 };
/* Borders that follow from fewer rows are those of chance. */
enum { ROWS_FOR_CUTS = 1000 };
/* Updates of a training whose rates fall to 0. */
enum { UPDATES = 1800 };
/* People wait for a draft: seconds of computing, and on the clock, after which nothing new
 * is begun. */
static const double all_seconds = 30, clock_limit = 60;

struct trial {
    struct guess *g;
    struct runner *runner;
    double rows; /* that are trained on */
    double began, used_before;
    double first, best; /* scores; NaN: none */
    size_t epoch, n_tried;
};

/* ---- what is read ---- */

/* A share of the rows, as an expression: all of them when they are few enough. */
static const char *sample(struct guess *g)
{
    const char *where = g->data.train.where.text, *hash = guess_row_hash(g);
    double share = g->rows / TRIAL_ROWS;
    if (share < 1.5 || !hash) return where;
    const char *part = guess_print(g, "%s %% %.0f == 1", hash, ceil(share));
    return where && part ? guess_print(g, "(%s) and (%s)", where, part) : part;
}

/* ---- what is tried ---- */

/* What a choice has to gain: of few rows, a small gain is chance. */
static double least_gain(const struct guess *g)
{
    return g->rows < 2000 ? 1 / g->rows : 0.0005;
}

static double seconds_left(const struct trial *t)
{
    if (clock_seconds() - t->began > clock_limit) return 0;
    return all_seconds - (runner_seconds() - t->used_before);
}

/* Better than the best so far: it becomes g->plan; else the plan stays. */
static enum status attempt(struct trial *t, const struct guess_plan *plan,
                           struct error *err)
{
    struct guess *g = t->g;
    const struct guess_plan before = g->plan;
    struct run_outcome o;
    double left = seconds_left(t);
    if (left < 1) return ST_OK;
    g->plan = *plan;
    if (plan->updates) TRY(guess_plan_updates(g, t->rows, err));
    TRY(runner_train(t->runner, left, &o, err));
    double score = plan->updates ? o.last : o.best;
    log_line(
        LOG_DEBUG, "init",
        "%s%s%zu buckets, layers %s, %s, %zu updates, dropout %g: %.5f, epoch %zu of %s",
        plan->no_numbers ? "no numbers, " : "", plan->cuts ? "cuts, " : "", plan->buckets,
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

/* Numbers of the draft, or of these the weak ones. */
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

/* Rates that fall to 0, numbers as they are, and a small network, which answers questions
 * of columns quickly. */
static struct guess_plan falling(const struct guess_plan *p)
{
    struct guess_plan out = with_size(p, "64, 32", "32", 0.1);
    out.updates = UPDATES;
    out.optimizer = out.table_optimizer = "adam: {lr: 0.002}";
    out.buckets = 0;
    return out;
}

/* Numbers as they are for a large network, or ids of their parts for a small one. */
static enum status try_forms(struct trial *t, struct error *err)
{
    struct guess *g = t->g;
    const struct guess_plan before = g->plan;
    struct guess_plan p = with_size(&before, "256, 128", "128", 0.4);
    TRY(attempt(t, &p, err));
    if (!count_numbers(g, false) || g->sparse || g->rows < ROWS_FOR_CUTS) return ST_OK;
    p = before;
    p.buckets = 0;
    p.cuts = p.no_numbers = true;
    return attempt(t, &p, err);
}

/* Both, or buckets beside the numbers. */
static enum status try_both(struct trial *t, size_t buckets, struct error *err)
{
    struct guess *g = t->g;
    struct guess_plan p = g->plan;
    if (!count_numbers(g, false) || g->sparse) return ST_OK;
    p.buckets = 0;
    p.cuts = true;
    p.no_numbers = false;
    if (g->rows >= ROWS_FOR_CUTS) TRY(attempt(t, &p, err));
    p.cuts = false;
    p.buckets = g->plan.buckets ? 0 : buckets;
    return attempt(t, &p, err);
}

/* Without the numbers that say nothing, or with them. */
static enum status try_fewer(struct trial *t, struct error *err)
{
    size_t weak = count_numbers(t->g, true);
    if (!weak || weak == count_numbers(t->g, false)) return ST_OK;
    struct guess_plan p = t->g->plan;
    p.screened = !p.screened;
    return attempt(t, &p, err);
}

/* Whole numbers that may be ids or amounts. */
static enum status try_amounts(struct trial *t, struct error *err)
{
    for (size_t i = 0; count_ids(t->g, true) && i < 2; i++) {
        struct guess_plan p = t->g->plan;
        p.amounts = i ? AMOUNTS_AS_NUMBERS : AMOUNTS_AS_IDS;
        TRY(attempt(t, &p, err));
    }
    return ST_OK;
}

static enum status try_sizes(struct trial *t, struct error *err)
{
    const struct guess_plan before = t->g->plan;
    struct guess_plan p = with_size(&before, "256, 128", "128", 0.2);
    if (before.dropout != p.dropout) TRY(attempt(t, &p, err));
    if (before.dropout == 0.4) return ST_OK;
    p.dropout = 0.4;
    return attempt(t, &p, err);
}

/* More updates, or fewer when these are no better. */
static enum status try_updates(struct trial *t, struct error *err)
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

/* One question after the other, those first that matter most. */
static enum status try_all(struct trial *t, struct error *err)
{
    const struct guess_plan rule = t->g->plan;
    struct guess_plan p = falling(&rule);
    /* Many numbers that say nothing take the time of all trials. */
    size_t weak = count_numbers(t->g, true), numbers = count_numbers(t->g, false);
    p.screened = 2 * weak > numbers && weak < numbers;
    TRY(attempt(t, &p, err));
    if (count_ids(t->g, false) || isnan(t->best)) TRY(attempt(t, &rule, err));
    if (isnan(t->best)) return ST_OK;
    if (!t->g->plan.updates) {
        p = rule;
        p.updates = UPDATES;
        p.optimizer = p.table_optimizer = "adam: {lr: 0.002}";
        TRY(attempt(t, &p, err));
    }
    TRY(try_fewer(t, err));
    TRY(try_forms(t, err));
    TRY(try_both(t, rule.buckets, err));
    TRY(try_sizes(t, err));
    TRY(try_amounts(t, err));
    return try_updates(t, err);
}

/* ---- the whole ---- */

/* The draft for the trial: a part of the rows, nothing but the rows kept apart measured. */
static enum status set_apart(struct guess *g, bool folds, struct error *err)
{
    const char *where = sample(g);
    if (!where && g->data.train.where.text) return guess_no_memory(err);
    g->data.train.where.text = where;
    g->data.eval.files.n = 0;
    if (!g->valid_where && !folds) g->valid_fraction = 0.2;
    g->plan.early_stop = true;
    g->plan.epochs = g->rows < ROWS_FOR_VALID ? "30" : "12";
    g->split_note = NULL;
    return ST_OK;
}

static void note(struct guess *g, const struct trial *t)
{
    double rows = g->rows < TRIAL_ROWS * 1.5 ? g->rows : TRIAL_ROWS;
    g->trial_note = guess_print(g,
                                "Measured by init on rows kept apart, of %.0f: %s %.4f "
                                "with these numbers, sizes and "
                                "rates, the best of %zu tried; %.4f with the first.",
                                rows, t->best > 0 ? "AUC" : "error", fabs(t->best),
                                t->n_tried, fabs(t->first));
}

/* The trial has chosen how long to train: all rows do. Where it has seen a part of many
 * rows, training itself finds out, by rows kept apart. */
static enum status train_all(struct guess *g, const struct trial *t, size_t batch_size,
                             struct error *err)
{
    bool sampled = g->rows >= TRIAL_ROWS * 1.5;
    if (g->plan.updates && !sampled) {
        TRY(guess_plan_updates(g, g->rows, err));
    } else if (g->rows < ROWS_FOR_VALID && g->whole && !g->valid_where) {
        g->plan.epochs = guess_print(g, "%zu", t->epoch);
        g->plan.early_stop = false;
        if (!g->plan.epochs) return guess_no_memory(err);
    } else {
        g->plan.schedule = NULL;
        g->plan.batch_size = batch_size;
        return ST_OK;
    }
    g->valid_fraction = 0;
    g->valid_where = NULL;
    return ST_OK;
}

static enum status choose(struct trial *t, const char *hash, struct error *err)
{
    struct guess *g = t->g, kept = *g;
    TRY(set_apart(g, hash, err));
    t->rows =
        (g->rows < TRIAL_ROWS * 1.5 ? g->rows : TRIAL_ROWS) * (hash ? 2 / 3.0 : 0.8);
    enum status st = guess_cuts(g, err);
    if (st == ST_OK) st = try_all(t, err);
    if (st == ST_OK && hash) st = guess_cuts(g, err); /* of all rows again */
    struct guess_plan plan = g->plan;
    *g = kept;
    TRY(st);
    if (isnan(t->best)) {
        log_line(LOG_WARN, "init",
                 "nothing could be measured: sizes and rates are those of a rule");
        return ST_OK;
    }
    g->plan = plan;
    g->plan.early_stop = kept.plan.early_stop;
    g->plan.epochs = kept.plan.epochs;
    note(g, t);
    return g->trial_note ? train_all(g, t, kept.plan.batch_size, err)
                         : guess_no_memory(err);
}

enum status guess_trial(struct guess *g, struct error *err)
{
    if (g->rows < LEAST_ROWS || !guess_is_small(g)) return ST_OK;
    struct trial t = {.g = g,
                      .began = clock_seconds(),
                      .used_before = runner_seconds(),
                      .first = (double)NAN,
                      .best = (double)NAN};
    bool folds = !g->valid_where && g->rows < ROWS_FOR_VALID;
    const char *hash = folds ? guess_row_hash(g) : NULL;
    struct error why;
    if (runner_open(g, hash, &t.runner, &why) != ST_OK) {
        log_line(LOG_WARN, "init", "%s: nothing is measured", why.text);
        return ST_OK;
    }
    enum status st = choose(&t, hash, err);
    runner_close(t.runner);
    return st;
}
