#include "worker/early_stop.h"

#include <math.h>
#include <string.h>

#include "common/config/check/stop_rule.h"
#include "common/kinds/loss.h"
#include "model/assemble/factors.h"

/* An error in the label's unit rewards the overfitting of a task that learns logarithms, which spreads its
 * predictions, and it varies with the task's factor. So the task's own loss takes the place of such an error. */
static const char *watched_metric(const struct settings *s, bool has_factors, size_t score)
{
    const char *name = s->train.early_stop_metric;
    const bool is_error = !strcmp(name, "rmse") || !strcmp(name, "mae");
    return is_error && has_factors && factor_suits_amount(&s->tasks[s->scores[score].task]) ? "log_mse" : name;
}

static double metric_of(const struct settings *s, const char *name, const struct metric_result *m)
{
    struct metric_at at = {.metric = metric_find(name)};
    if (metric_entries[at.metric]->has_k) at.top = settings_top_index(s, metric_names[at.metric], name);
    return metric_get(m, at);
}

double early_stop_value(const struct settings *s, bool has_factors, const struct metric_result *results,
                        bool *undefined)
{
    bool mean = !strcmp(s->train.early_stop_task, "mean");
    double sum = 0;
    size_t n = 0;
    for (size_t k = 0; k < s->n_scores; k++) {
        const struct score_cfg *c = &s->scores[k];
        undefined[k] = false;
        bool is_in_mean = c->given == SCORE_OF_TASK && (c->task < s->n_ranking_tasks || !s->n_ranking_tasks);
        if (mean ? !is_in_mean : strcmp(s->train.early_stop_task, c->name) != 0) continue;
        double value = metric_of(s, watched_metric(s, has_factors, k), &results[k]);
        undefined[k] = !isfinite(value);
        if (undefined[k]) continue;
        sum += value;
        n++;
    }
    return n ? sum / (double)n : (double)NAN;
}

bool early_stop_stands_in(const struct settings *s, const uint8_t *trains, size_t task)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (!trains[k] && !strcmp(s->tasks[k].name, s->train.early_stop_task))
            return trains[task] && loss_is_binary(s->tasks[task].loss) == loss_is_binary(s->tasks[k].loss);
    return false;
}

double early_stop_stand_in(const struct settings *s, bool has_factors, const struct metric_result *results,
                           const uint8_t *trains)
{
    double sum = 0;
    size_t n = 0;
    for (size_t k = 0; k < s->n_scores; k++) {
        const struct score_cfg *c = &s->scores[k];
        if (c->given != SCORE_OF_TASK || !early_stop_stands_in(s, trains, c->task)) continue;
        const double value = metric_of(s, watched_metric(s, has_factors, k), &results[k]);
        if (!isfinite(value)) continue;
        sum += value;
        n++;
    }
    return n ? sum / (double)n : (double)NAN;
}

static bool has_finite_error(const struct task_cfg *t, const struct metric_result *m)
{
    const size_t metric = metric_find(stop_rule_metric(loss_is_binary(t->loss)));
    return isfinite(metric_get(m, (struct metric_at){.metric = metric}));
}

size_t early_stop_other_task(const struct settings *s, const struct metric_result *results,
                             const bool *undefined)
{
    size_t chosen = SIZE_MAX;
    for (size_t k = 0; k < s->n_scores; k++) {
        const size_t task = s->scores[k].task;
        if (task >= s->n_ranking_tasks || !results[k].rows) continue;
        if (undefined[k] && !has_finite_error(&s->tasks[task], &results[k])) return SIZE_MAX;
        if (s->scores[k].given == SCORE_OF_TASK) chosen = task;
    }
    return chosen;
}

bool early_stop_rises(const struct settings *s)
{
    return metric_entries[metric_find(s->train.early_stop_metric)]->better == BETTER_HIGHER;
}

bool early_stop_better(const struct settings *s, double value, double than)
{
    return early_stop_rises(s) ? value > than : value < than;
}

/* The counters of validation files, and the users of a retrieval task, shape the metrics too. */
static bool validate_alike(const struct settings *then, const struct settings *now)
{
    const struct data_cfg *a = &then->data, *b = &now->data;
    if (a->valid.source.files.n && a->n_counters && a->eval_counters != b->eval_counters) return false;
    if (!now->retrieve) return true;
    return !strcmp(a->user.text ? a->user.text : "", b->user.text ? b->user.text : "");
}

bool early_stop_watches_same(const struct settings *then, const struct settings *now)
{
    const struct train_cfg *a = &then->train, *b = &now->train;
    if (!a->early_stop || !b->early_stop || !validate_alike(then, now)) return false;
    return !strcmp(a->early_stop_task, b->early_stop_task) && !strcmp(a->early_stop_metric, b->early_stop_metric);
}

void early_stop_resume(const struct settings *then, const struct settings *now,
                       struct train_state *state)
{
    if (!early_stop_watches_same(then, now)) {
        state->has_best = false;
        state->best = 0;
        state->best_step = state->stale = 0;
    }
    state->stopped_early = state->stale && state->stale >= now->train.early_stop_patience;
}
