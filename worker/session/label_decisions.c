#include "worker/session/label_decisions.h"

#include <math.h>
#include <stdio.h>

#include "common/base/log.h"
#include "common/config/auto_weight.h"
#include "common/config/decisions.h"
#include "common/config/lists.h"
#include "common/kinds/loss.h"
#include "data/feature/label_rules.h"
#include "data/feature/task_boost.h"

/* The limits for a warning on unbalanced tasks. A task's weighted loss drowns the others if it is DROWNS times the
 * largest of theirs, and the task starves if its loss is STARVES times smaller. */
enum { DROWNS = 20, STARVES = 2000 };

static void record_scale(const struct settings *s, const struct fit *fit, size_t k)
{
    const struct label_scale used = fit_label_scale(fit, k);
    const struct label_scale measured = label_rules_facts(fit, k)->measured;
    const bool is_scaled = label_scale_is_set(used);
    const struct decision d = {"tasks.*.standardize", DECIDED_FLAG(is_scaled), .of = s->tasks[k].name,
                               .key = "tasks.*.standardize"};
    if (is_scaled)
        decisions_put(s, d, "%s a mean of %.3g and a standard deviation of %.3g",
                      used.spread == measured.spread ? "the labels have" : "the loaded output is made for", used.mean,
                      used.spread);
    else if (!s->tasks[k].standardize)
        decisions_put(s, d, "the configuration sets it");
    else if (!label_scale_is_set(measured))
        decisions_put(s, d, "the labels do not vary");
    else if (label_rules_is_usual_size(measured))
        decisions_put(s, d, "labels with a standard deviation of %.3g need no scaling", measured.spread);
    else
        decisions_put(s, d, "the model's blocks or its loaded weights fix the unit of the output");
}

static void warn_of_limit(const struct task_cfg *t, double highest_raw)
{
    const bool is_lower = t->weight < 1;
    log_line(LOG_WARN, "data",
             "task %s: its weight of %g would make the unscaled loss count too %s, so it counts like a weight of 1; "
             "for %s, write a weight %s %.2g%s",
             t->name, t->weight, is_lower ? "much" : "little", is_lower ? "less" : "more", is_lower ? "below" : "above",
             highest_raw, loss_outputs_label(t->loss) ? ", or add `standardize: true`" : "");
}

static void record_weight(const struct settings *s, const struct fit *fit, size_t k)
{
    const struct task_cfg *t = &s->tasks[k];
    const double weight = fit_task_weight(fit, k);
    const double relative = label_rules_relative_weight(fit, k);
    const double factor = label_rules_unit_factor(fit, k);
    const struct decision d = {"tasks.*.weight", DECIDED_NUMBER(weight), .of = t->name, .key = "tasks.*.weight"};
    if (relative != t->weight)
        decisions_put(s, d,
                      "the task's weight of %g is taken to make up "
                      "for the label's unit, and counts %.3g times as much as a weight of 1",
                      t->weight, relative);
    else if (factor == 1)
        decisions_put(s, d, "the task's weight multiplies the loss in the label's own unit");
    else
        decisions_put(s, d, "the task's weight of %g is multiplied by %.3g, which makes up for the label's unit",
                      t->weight, factor);
    if (label_rules_limit_weight(fit, k))
        warn_of_limit(t, label_rules_highest_raw_weight(fit, k));
    else if (factor != 1 && relative == t->weight)
        log_line(LOG_INFO, "data", "task %s has the weight %.2g, which makes up for the unit of its label", t->name,
                 weight);
}

static void record_boost(const struct settings *s, const struct fit *fit, size_t k)
{
    const struct task_cfg *t = &s->tasks[k];
    const double boost = task_boost(fit, k);
    const char *when = s->train.epochs > 1 && !task_boost_lasts(s) ? " at first" : "";
    const bool is_rare = loss_is_binary(t->loss);
    const struct decision d = {"tasks.*.boost", DECIDED_NUMBER(boost), .of = t->name, .key = "tasks.*.weight"};
    if (boost == 1) return;
    const size_t rarest = task_boost_rarest_task(fit);
    char why[512] = "is rare";
    if (!is_rare)
        snprintf(why, sizeof why,
                 "has its loss scaled down so as not to drown out the rare task %s, whose loss is now raised",
                 rarest < s->n_tasks ? s->tasks[rarest].name : "beside it");
    decisions_put(s, d, "the task %s, so %s loss counts this many times%s", why, is_rare ? "its" : "this task's", when);
    log_line(LOG_INFO, "data", "task %s %s, so `weight: auto` multiplies %s by %.2g%s%s", t->name, why,
             is_rare ? "its loss" : "this one too,", boost, when,
             is_rare ? "" : "; the two stay in balance, and scores keep the label's unit");
}

static void record_placeholders(const struct settings *s, const struct fit *fit, size_t k)
{
    const uint64_t n = label_rules_facts(fit, k)->n_placeholders;
    const struct decision d = {"tasks.*.placeholders", DECIDED_COUNT(n), .of = s->tasks[k].name,
                               .key = "tasks.*.label"};
    if (n > 0)
        decisions_put(s, d, "these labels lie beyond %.9g and look like placeholders, so they are not learnt",
                      (double)fit_limits(fit, k)->label);
}

/* Returns the task's effective loss weight: its weight in training, divided by the weight that would compensate for
 * the scale of its labels. So 1 means a balanced task. */
static double strength(const struct settings *s, const struct fit *fit, size_t k)
{
    const double balanced = label_rules_balanced_factor(fit, k);
    return balanced > 0 ? fit_task_weight(fit, k) / balanced : s->tasks[k].weight * lists_gain(&s->tasks[k]);
}

/* Returns the largest effective loss weight (strength()) among the tasks other than k. Each is capped at its
 * configured weight, or at 1 if that is larger. Otherwise two regressions with huge unscaled losses would hide each
 * other. */
static double strongest_other(const struct settings *s, const struct fit *fit, size_t k)
{
    double most = 0;
    for (size_t i = 0; i < s->n_tasks; i++) {
        const double limit = fmax(s->tasks[i].weight, 1) * lists_gain(&s->tasks[i]);
        if (i != k) most = fmax(most, fmin(strength(s, fit, i), limit));
    }
    return most;
}

/* Returns the effective loss weight that would balance a regression task with the tasks whose losses need no
 * scaling, such as binary ones. It is the largest of their weights, or 1 if there are none. Their weights are capped
 * at 1, since a larger one means that the user favours that task. The cap is dropped if that task's loss would then
 * dominate the regressions. */
static double fitting_strength(const struct settings *s, const struct fit *fit)
{
    double usual = 0, most = 0;
    for (size_t k = 0; k < s->n_tasks; k++) {
        if (label_rules_balanced_factor(fit, k) > 0) continue;
        usual = fmax(usual, fmin(s->tasks[k].weight, 1) * lists_gain(&s->tasks[k]));
        most = fmax(most, strength(s, fit, k));
    }
    if (most == 0) return 1;
    return most > DROWNS * usual ? most : usual;
}

/* Whether the task already has `standardize: true` and the advised weight. It allows 5 %, because the warning prints
 * that weight with only two digits. */
static bool follows_advice(const struct task_cfg *t, double weight)
{
    const bool is_open = t->standardize_is_auto && auto_weight_depends_on_standardize(t);
    return t->standardize && !is_open && fabs(t->weight - weight) <= 0.05 * weight;
}

static void warn_of_balance(const struct settings *s, const struct fit *fit, size_t k)
{
    const struct task_cfg *t = &s->tasks[k];
    const double own = strength(s, fit, k), other = strongest_other(s, fit, k);
    if (own == 0 || other == 0 || label_rules_balanced_factor(fit, k) == 0) return;
    /* A task is not reported as starved if its loss is small only because its positive labels are rare. Another
     * weight would not help it. */
    const bool is_rare = !loss_outputs_label(t->loss) && t->weight >= 1;
    const bool drowns = own > DROWNS * other;
    if (!drowns && (is_rare || STARVES * own >= other)) return;
    const double fitting = fitting_strength(s, fit);
    const double advised = label_rules_weight_to_write(fit, k, fitting);
    if (follows_advice(t, advised)) return; /* already as advised, so another regression causes the imbalance */
    log_line(LOG_WARN, "data",
             "task %s: with weight %g, its loss counts %.3g times as much as suits its labels, so %s; "
             "write `standardize: true` and `weight: %.*g` to balance it",
             t->name, t->weight, own / fitting, drowns ? "it may drown the other tasks" : "it may learn little",
             advised < 99 ? 2 : 6, advised < 99 ? advised : round(advised));
}

/* Warns if model.balance is mgda and some task has rare positives. MGDA favours the task with the smallest gradient,
 * which holds the others back. Multiplying the rare task's loss does not prevent that, because a lane without a
 * positive still has a tiny gradient. */
static void warn_of_mgda(const struct settings *s, const struct fit *fit)
{
    const char *rarest = NULL;
    double least = HUGE_VAL, largest = 0;
    for (size_t k = 0; k < s->n_tasks; k++) {
        if (!loss_is_binary(s->tasks[k].loss) || s->tasks[k].weight == 0) continue;
        const double slope = task_boost_slope(fit_base(fit, k));
        if (slope < least) rarest = s->tasks[k].name;
        least = fmin(least, slope);
        largest = fmax(largest, slope);
    }
    if (task_boost_beside(least, largest) > 1)
        log_line(LOG_WARN, "data",
                 "model.balance: mgda favours the smallest gradient, so the rare task %s may hold back the others; "
                 "compare it with model.balance=fixed",
                 rarest);
}

void label_decisions_record(const struct settings *s, const struct fit *fit)
{
    if (s->model.balance.kind == BALANCE_MGDA) warn_of_mgda(s, fit);
    for (size_t k = 0; k < s->n_tasks; k++) {
        record_placeholders(s, fit, k);
        record_boost(s, fit, k);
        if (!label_rules_apply_to(&s->tasks[k])) continue;
        if (loss_outputs_label(s->tasks[k].loss)) record_scale(s, fit, k);
        record_weight(s, fit, k);
        warn_of_balance(s, fit, k);
    }
}
