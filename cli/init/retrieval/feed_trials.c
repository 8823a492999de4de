/* Short trainings that choose what depends on the log: how sharply the model should tell items apart, and how much
 * the newest items of a history weigh. Each trial changes one setting of the best so far. A last one gives the model
 * on which the weights of the named score are fitted. */
#include <math.h>

#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/feed.h"
#include "cli/init/tune/guess_trial_runner.h"
#include "common/base/log.h"

enum {
    FEWEST_TRIAL_ROWS = 10000,
    MOST_TRIAL_ROWS = 300000,
    MOST_COUNTED_ROWS = 5000000,
    MOST_JUDGING_ROWS = 20000,
    FEWEST_FITTING_ROWS = 2000
};

/* Corrections of the named score's weights after fitting them on a trial. The trial's model is weaker than the final
 * one, so the fit trusts it too little. The model's weight is therefore at least LEAST_OF_MODEL, and those of the
 * items' popularity counts are multiplied by SHARE_OF_DEMAND. */
static const double LEAST_OF_MODEL = 0.1, SHARE_OF_DEMAND = 0.75;
/* The lower softmax temperature that trials test. It suits a log in which the next item is easy to predict, as
 * within a session. */
static const double LOW_TEMPERATURE = 0.07;
static const struct feed_weights MORE_OF_NEWEST = {0.6, 0.3, 0.2}, LESS_OF_NEWEST = {0.15, 0.25, 0.7};

/* ---- the rows ---- */

static const char *newest_share(struct guess *g, double share)
{
    double cut = guess_time_before(&g->retrieval->log, 1 - share);
    return guess_print(g, "%s >= %s", g->retrieval->seconds, guess_number(g, cut));
}

/* Returns the filter for the rows that a trial uses, and sets the one for its validation rows in `fold`. Those are
 * the newest rows, or all rows of some users if the users share no clock. In a log without any order they are random
 * pairs of user and item, since a user's history is then built from training rows, and a held-out user would have
 * none. */
static const char *split_rows(struct guess *g, struct trial_fold *fold)
{
    const struct guess_retrieval *r = g->retrieval;
    double used = fmin(1, MOST_TRIAL_ROWS / r->log.rows);
    double judging = fmin(0.1 * used, MOST_JUDGING_ROWS / r->log.rows);
    if (r->log.is_interleaved) {
        fold->valid_where = newest_share(g, judging);
        return newest_share(g, used);
    }
    const char *user = guess_quoted(g, r->user.column->name);
    const char *item = guess_quoted(g, r->item.column->name);
    fold->valid_where =
        r->order ? guess_print(g, "hash(%s) %% 10000 < %.0f", user, 10000 * judging)
                 : guess_print(g, "hash(concat(%s, \" \", %s)) %% 10000 < %.0f", user, item, 10000 * judging / used);
    return guess_print(g, "hash(%s) %% 10000 < %.0f", user, 10000 * used);
}

/* Turns a copy of the draft into the configuration of a short trial training. It has two epochs, fewer negatives and
 * no tasks for further behaviours, and it leaves out the test rows of the real training. */
static void shrink(struct guess *trial, struct trial_fold *fold)
{
    const char *held_out = trial->data.holdout.text;
    const char *rows = split_rows(trial, fold);
    trial->data.train.where.text = held_out ? guess_print(trial, "%s and not (%s)", rows, held_out) : rows;
    trial->data.holdout.text = NULL;
    trial->data.eval = (struct source_cfg){0};
    trial->plan.epochs = "2";
    if (!trial->feed->is_short_lived)
        trial->plan.batch_size = feed_batch_for(fmin(trial->retrieval->log.rows, MOST_TRIAL_ROWS));
    trial->feed->is_trial = true;
    trial->feed->negatives = 128;
    trial->feed->n_tasks = 0;
    trial->feed->blend = (struct feed_blend){0};
}

/* ---- the search ---- */

struct search {
    struct guess trial; /* the trial's draft, whose feed is the plan being tried */
    struct trial_runner *runner;
    struct trial_fold fold;
    struct feed_plan best;
    struct trial_result of_best;
    const char *tried; /* the other trials and their recalls, as a list */
};

/* Runs a trial training with the settings `plan`. They become the best so far only if they raise the recall by more
 * than the standard error of the difference, since trials are noisy. That error is taken as half that of one recall,
 * because all trials are scored on the same users. */
static enum status try_plan(struct search *s, struct feed_plan plan, const char *what, struct error *err)
{
    const double best = s->of_best.recall;
    const double noise = sqrt(best * (1 - best) / fmax(1, s->of_best.users)) / 2;
    struct trial_result result;
    *s->trial.feed = plan;
    TRY(trial_runner_train(s->runner, &s->fold, 1, &result, err));
    const char *entry = guess_print(&s->trial, "%.4f with %s", result.recall, what);
    s->tried = guess_append(&s->trial, s->tried, ", ", entry);
    if (result.recall > best + noise) {
        s->best = plan;
        s->of_best = result;
    }
    return ST_OK;
}

static enum status run_trials(struct search *s, struct error *err)
{
    struct feed_plan plan = s->best = *s->trial.feed;
    TRY(trial_runner_train(s->runner, &s->fold, 1, &s->of_best, err));
    if (isnan(s->of_best.recall)) return ST_OK;
    s->tried = guess_print(&s->trial, "%.4f with the usual settings", s->of_best.recall);
    plan.temperature = LOW_TEMPERATURE;
    TRY(try_plan(s, plan, "a lower temperature", err));
    if (!s->trial.retrieval->order) return ST_OK;
    plan = s->best;
    plan.weights = MORE_OF_NEWEST;
    TRY(try_plan(s, plan, "more weight on the newest item", err));
    plan.weights = LESS_OF_NEWEST;
    return try_plan(s, plan, "less weight on it", err);
}

static enum status choose_model(struct guess *g, struct search *s, struct error *err)
{
    TRY(run_trials(s, err));
    if (!s->tried) {
        log_line(LOG_WARN, "init", "skipping the trial runs, so rules choose the settings: the first one failed");
        return ST_OK;
    }
    *s->trial.feed = s->best;
    g->feed->weights = s->best.weights;
    g->feed->temperature = s->best.temperature;
    g->trial_note = guess_print(
        g, "Short trial runs had a recall of %s. A change was kept only if its gain exceeded the noise.", s->tried);
    return ST_OK;
}

/* ---- the blend ---- */

/* Returns the share of the rows, from the newest, that is held out for fitting the named score's weights. It is
 * smaller for short-lived items, since over a longer period the items that the model knows would expire. */
static double share_for_fitting(const struct guess *g)
{
    const struct guess_log *log = &g->retrieval->log;
    double share = fmin(0.1, MOST_JUDGING_ROWS / log->rows);
    while (g->feed->is_short_lived && share * log->rows > FEWEST_FITTING_ROWS && share > 0.005 &&
           guess_time_before(log, 1 - share / 2) - guess_time_before(log, 1 - share) > log->lifetime / 2)
        share *= 0.9;
    return fmax(share, 1.0 / GUESS_QUANTILES);
}

/* Holds out the rows on which the named score's weights are fitted. They become data.eval, and not data.valid,
 * because the trial's bundle would count validation rows in its counters, and so know the answers. */
static void split_for_fitting(const struct guess *g, struct search *s)
{
    const struct guess_retrieval *r = g->retrieval;
    struct guess *trial = &s->trial;
    const char *rows = trial->data.train.where.text, *newest = s->fold.valid_where;
    if (r->log.is_interleaved) newest = newest_share(trial, share_for_fitting(trial));
    trial->data.eval = trial->data.train;
    trial->data.eval.where.text = guess_print(trial, "%s and %s", rows, newest);
    trial->data.train.where.text = guess_print(trial, "%s and not (%s)", rows, newest);
    trial->valid_fraction = 0;
}

static double weight_in(struct guess *g, const json_t *fit, const char *name)
{
    const json_t *value = json_object_get(json_object_get(fit, "params"), blend_weight_name(g, name));
    return round(100 * json_number_value(value)) / 100 + 0.0; /* adding 0 removes the sign of -0 */
}

static void take_weights(struct guess *g, const json_t *fit)
{
    struct feed_blend *blend = &g->feed->blend;
    const json_t *recall = json_object_get(fit, "recall");
    if (json_is_true(json_object_get(fit, "is_worse"))) {
        blend->note = "These are usual weights, which did better in a trial run than fitted ones.";
        return;
    }
    blend->of_model = fmax(LEAST_OF_MODEL, weight_in(g, fit, g->tasks[0].name));
    for (size_t i = 0; i < blend->n; i++) blend->terms[i].weight = weight_in(g, fit, blend->terms[i].name);
    for (size_t i = 0; i < blend->n; i++)
        if (blend->terms[i].counts == COUNTS_ITEM) blend->terms[i].weight *= SHARE_OF_DEMAND;
    blend_prune(blend);
    blend->note = guess_print(
        g,
        "These were fitted for a trial run, on %.0f users' rows that it had not learnt and that `train` is not measured on. Its recall went from %.4f with the usual weights to %.4f, with a standard error of %.4f.",
        json_number_value(json_object_get(fit, "users")), json_number_value(json_object_get(recall, "configured")),
        json_number_value(json_object_get(recall, "fitted")), json_number_value(json_object_get(recall, "error")));
    /* Lets the feed recommend items that the user has seen, if such items account for two thirds of the trial's
     * recall. Users may seldom return to an item, and yet such returns may be most of what a model can predict. */
    bool repeats_decide =
        json_number_value(json_object_get(fit, "repeats")) >= 2 / 3.0 && g->retrieval->log.return_share >= 0.05;
    if (repeats_decide && !g->feed->offers_some_again) feed_allow_repeats(g);
}

static enum status fit_blend(struct guess *g, struct search *s, struct error *err)
{
    json_t *fit;
    split_for_fitting(g, s);
    s->trial.feed->blend = g->feed->blend;
    TRY(trial_runner_fit_weights(s->runner, &fit, err));
    if (fit) take_weights(g, fit);
    json_decref(fit);
    return ST_OK;
}

enum status feed_tune(struct guess *g, struct error *err)
{
    if (g->retrieval->log.rows < FEWEST_TRIAL_ROWS) return ST_OK;
    struct feed_plan plan = *g->feed;
    struct search s = {.trial = *g};
    struct error why;
    s.trial.feed = &plan;
    /* For a long log, the trials run on the rows of a sample of the users. A filter on the training rows would not
     * save enough time, since counters would still be computed from all rows of the files. */
    struct guess_retrieval sampled = *g->retrieval;
    const double share = fmin(1, MOST_COUNTED_ROWS / sampled.log.rows);
    const char *user = guess_print(g, "hash(%s)", guess_quoted(g, sampled.user.column->name));
    sampled.log.rows *= share;
    s.trial.retrieval = &sampled;
    shrink(&s.trial, &s.fold);
    if (trial_runner_open(&s.trial, &s.runner, &why) != ST_OK) {
        log_line(LOG_WARN, "init", "skipping the trial runs, so rules choose the settings: %s", why.text);
        return ST_OK;
    }
    enum status st = trial_runner_sample(s.runner, user, share, err);
    /* Trials choose the softmax temperature, and how much the newest items of a history weigh. A feed of short-lived
     * items needs neither: each of its histories has a separate embedding table, so training finds the right scale
     * by itself. */
    if (st == ST_OK && !g->feed->is_short_lived) st = choose_model(g, &s, err);
    if (st == ST_OK && g->feed->blend.n) st = fit_blend(g, &s, err);
    trial_runner_close(s.runner);
    return guess_status(g, st, err);
}
