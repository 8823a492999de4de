/* Chooses the model of a feed and its sizes, by rules and by short trials. */
#include <math.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/feed.h"
#include "cli/init/tune/guess_trial_runner.h"
#include "common/base/log.h"

enum {
    FEWEST_TASK_ROWS = 50,
    FEWEST_TRIAL_ROWS = 10000,
    MOST_TRIAL_ROWS = 300000,
    MOST_JUDGING_ROWS = 20000
};

/* The first is the usual one. */
static const struct feed_weights WEIGHTS[] = {
    {0.2, 0.3, 0.6}, {0.5, 0.35, 0.3}, {0.05, 0.15, 0.9}};
enum { N_WEIGHTS = sizeof WEIGHTS / sizeof *WEIGHTS };

/* ---- names ---- */

static bool names_behaviour(const struct guess_retrieval *r, const char *name)
{
    for (size_t k = 0; k < r->n_behaviours; k++)
        if (!strcmp(r->behaviours[k].name, name)) return true;
    return false;
}

const char *feed_name(struct guess *g, const char *name)
{
    name = guess_free_name(g, name);
    while (*name && names_behaviour(g->retrieval, name))
        name = guess_free_name(g, guess_print(g, "%s_", name));
    return name;
}

const char *feed_goal_list(struct guess *g)
{
    return feed_name(g, guess_print(g, "%s_history", g->retrieval->goal->name));
}

const char *feed_duration(struct guess *g, double seconds)
{
    if (seconds >= 2 * 3600) return guess_print(g, "%.0f h", seconds / 3600);
    return guess_print(g, "%.0f min", fmax(1, seconds / 60));
}

/* ---- rules ---- */

static void choose_tasks(const struct guess_retrieval *r, struct feed_plan *f)
{
    if (!r->goal || r->goal->rows < FEWEST_TASK_ROWS) return;
    f->tasks[f->n_tasks++] = r->goal;
    for (size_t k = r->n_behaviours; k-- > 0;) {
        const struct guess_behaviour *b = &r->behaviours[k];
        if (b != r->goal && b->is_positive && b->rows >= FEWEST_TASK_ROWS)
            f->tasks[f->n_tasks++] = b;
    }
    if (f->n_tasks == 1) f->n_tasks = 0; /* it would repeat the task of all events */
}

static size_t batch_for(double rows)
{
    size_t batch = 64;
    while (batch < 2048 && 400.0 * (double)batch < rows) batch *= 2;
    return batch;
}

/* Without an order, each epoch draws other items into a row's history, so more epochs pay. Short-lived
 * items have many rows each, and are soon learnt. */
static double epochs_for(const struct guess_retrieval *r)
{
    const double most_rows = 3e7;
    double epochs = guess_is_short_lived(&r->log) ? 3 : r->order ? 5 : 10;
    return fmax(1, fmin(epochs, floor(most_rows / r->log.rows)));
}

/* Held-out rows of the training files are learnt in the end. Those of --eval are not. */
static void learn_all_rows(struct guess *g)
{
    if (!g->data.eval.where.text) return;
    g->data.holdout = g->data.eval.where;
    g->data.train.where.text = NULL;
    g->data.eval = (struct source_cfg){0};
}

enum status feed_plan(struct guess *g, struct error *err)
{
    const struct guess_retrieval *r = g->retrieval;
    struct feed_plan *f = g->feed = arena_take(g->arena, 1, sizeof *f);
    if (!f) return guess_no_memory(err);
    f->is_short_lived = guess_is_short_lived(&r->log);
    f->has_pause = r->is_real_time && !r->user_is_session;
    f->weights = WEIGHTS[0];
    f->weights_why = "These factors suit most logs.";
    choose_tasks(r, f);
    g->plan = (struct guess_plan){.type = "blocks",
                                  .dim = f->is_short_lived ? 64 : 128,
                                  .batch_size =
                                      f->is_short_lived ? 128 : batch_for(r->log.rows),
                                  .epochs = guess_number(g, epochs_for(r))};
    for (size_t i = 0; i < r->item_columns.n; i++) r->item_columns.v[i]->kind = GUESS_ID;
    /* The recall levels off rather than falls, so more training rows gain more than early stopping.
     * Validation rows stay only as the sole source of metrics. */
    if (g->data.eval.files.n) {
        g->valid_where = NULL;
        g->valid_fraction = 0;
    }
    g->hours = g->weekdays = false;
    learn_all_rows(g);
    return ST_OK;
}

/* ---- trials ---- */

/* Gives the training rows of a trial, and the newest of them, which judge it. */
static const char *split_by_time(struct guess *g, struct trial_fold *fold)
{
    const struct guess_retrieval *r = g->retrieval;
    double used = fmin(1, MOST_TRIAL_ROWS / r->log.rows);
    double judging = fmin(0.1 * used, MOST_JUDGING_ROWS / r->log.rows);
    fold->valid_where =
        guess_print(g, "%s >= %s", r->seconds,
                    guess_number(g, guess_time_before(&r->log, 1 - judging)));
    return guess_print(g, "%s >= %s", r->seconds,
                       guess_number(g, guess_time_before(&r->log, 1 - used)));
}

/* The same for a log whose order holds only within each user. The last digit of the hash is left to
 * data.holdout. */
static const char *split_by_user(struct guess *g, struct trial_fold *fold)
{
    const struct guess_retrieval *r = g->retrieval;
    double used = fmin(1, MOST_TRIAL_ROWS / r->log.rows);
    double judging = fmin(0.1 * used, MOST_JUDGING_ROWS / r->log.rows);
    const char *place =
        guess_print(g, "hash(%s) %% 10000", guess_quoted(g, r->user.column->name));
    fold->valid_where = guess_print(g, "%s < %.0f", place, 10000 * judging);
    return guess_print(g, "%s < %.0f", place, 10000 * used);
}

/* Trials are smaller than the draft, and never see the rows that `train` is measured on. */
static void shrink(struct guess *trial, struct trial_fold *fold)
{
    const char *held_out = trial->data.holdout.text;
    const char *rows = trial->retrieval->log.is_interleaved ? split_by_time(trial, fold)
                                                            : split_by_user(trial, fold);
    trial->data.train.where.text =
        held_out ? guess_print(trial, "%s and not (%s)", rows, held_out) : rows;
    trial->data.holdout.text = NULL;
    trial->data.eval = (struct source_cfg){0};
    trial->plan.dim = 64;
    trial->plan.epochs = "2";
    trial->plan.batch_size = batch_for(fmin(trial->retrieval->log.rows, MOST_TRIAL_ROWS));
    trial->feed->is_trial = true;
    trial->feed->n_tasks = 0;
}

/* Fills results[N_WEIGHTS]. The first stays as it is if the trials cannot run. */
static enum status run_trials(const struct guess *g, struct trial_result *results,
                              struct error *why, struct error *err)
{
    struct guess trial = *g;
    struct feed_plan plan = *g->feed;
    struct trial_fold fold = {0};
    struct trial_runner *runner;
    trial.feed = &plan;
    shrink(&trial, &fold);
    if (trial_runner_open(&trial, &runner, why) != ST_OK) return ST_OK;
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < N_WEIGHTS; i++) {
        plan.weights = WEIGHTS[i];
        st = trial_runner_train(runner, &fold, 1, &results[i], err);
        if (isnan(results[0].recall)) break;
    }
    trial_runner_close(runner);
    return st;
}

/* Trials are noisy, so other weights must beat the usual ones by a standard error. */
static size_t best_of(const struct trial_result *results)
{
    const double usual = results[0].recall;
    double least = usual + sqrt(usual * (1 - usual) / fmax(1, results[0].users));
    size_t best = 0;
    for (size_t i = 1; i < N_WEIGHTS; i++) {
        if (!(results[i].recall > least)) continue;
        least = results[i].recall;
        best = i;
    }
    return best;
}

enum status feed_try_weights(struct guess *g, struct error *err)
{
    const struct guess_retrieval *r = g->retrieval;
    bool has_weights = r->order && !g->feed->is_short_lived;
    if (!has_weights || r->log.rows < FEWEST_TRIAL_ROWS || !guess_is_small(g))
        return ST_OK;
    struct trial_result results[N_WEIGHTS] = {{.recall = NAN}};
    struct error why = {.text = "the first one failed"};
    TRY(run_trials(g, results, &why, err));
    if (isnan(results[0].recall)) {
        log_line(LOG_WARN, "init",
                 "skipping the trial runs, so rules choose the settings: %s", why.text);
        return ST_OK;
    }
    g->feed->weights = WEIGHTS[best_of(results)];
    g->feed->weights_why = guess_print(
        g,
        "Short trial runs chose these factors. Their recall was %.4f with the usual ones, %.4f with more weight on the newest item, and %.4f with less. A lead within the noise does not count.",
        results[0].recall, results[1].recall, results[2].recall);
    return guess_status(g, ST_OK, err);
}
