#include "worker/judge/judge.h"

#include <assert.h>
#include <math.h>

#include "common/kinds/loss.h"
#include "common/math/target.h"

enum { ODD_ONE_IN = 100, MAGNITUDE_OF_ONE = 100 };
/* Labels seem incomplete only if the predictions exceed them by this factor. A smaller gap is within the usual
 * change from day to day. */
static const double LEAST_SHORTFALL = 1.1;

enum visit { FINDING_ODD_ROWS, FINDING_MEANS, SUMMING_LOSSES };

/* Indexes of the sums that one sweep over the rows keeps in a judge_tally. */
enum { NOT_ZERO };
enum { ROWS, TARGETS, LOGITS, NEGATIVE, NOT_FINITE }; /* tally indexes of sums in which each sampled row counts once */
enum {
    ALL_ROWS = NOT_FINITE + 1,
    WEIGHT,
    WEIGHTED_TARGETS,
    LOSSES
}; /* tally indexes of sums that are scaled up from the sample to all rows */
enum { PAIR_SUMS = 6 };
enum {
    LEARNT,
    WORTH = LEARNT + PAIR_SUMS,
    LEVEL_LABELS = WORTH + PAIR_SUMS,
    LEVEL_BEFORE,
    LEVEL_AFTER,
    LEVEL_VARIANCE,
    LOGIT_SQUARES,
    TARGET_SQUARES,
    PRODUCTS,
    SERVED_LOGITS,
    SERVED_SQUARES,
    SERVED_PRODUCTS,
    N_SUMS
};
static_assert((int)N_SUMS <= (int)JUDGE_SUMS, "a tally has room for each visit");

static void add(struct judge_tally *t, size_t sum, double x)
{
    exact_sum_add(&t->sums[sum], x, 1);
}

static double total(const struct judge_tally *t, size_t sum)
{
    return exact_sum_value(&t->sums[sum]);
}

void judge_merge(struct judge_tally *to, const struct judge_tally *more)
{
    for (size_t i = 0; i < JUDGE_MAGNITUDES; i++) to->magnitudes[i] += more->magnitudes[i];
    for (size_t i = 0; i < JUDGE_SUMS; i++) exact_sum_merge(&to->sums[i], &more->sums[i]);
}

/* ---- odd rows ---- */

/* Returns the bucket of a loss in a histogram with one bucket for each power of two. The losses in bucket i are
 * below magnitude_limit(i). */
static size_t magnitude_of(double loss)
{
    if (!(loss > 0)) return 0;
    const int i = ilogb(loss) + MAGNITUDE_OF_ONE;
    return i < 0 ? 0 : i < JUDGE_MAGNITUDES ? (size_t)i : JUDGE_MAGNITUDES - 1;
}

static double magnitude_limit(size_t i)
{
    return ldexp(2, (int)i - MAGNITUDE_OF_ONE);
}

/* Returns the loss above which a row is left out of the comparison as an outlier, or INFINITY. An outlier's loss
 * exceeds that of all other rows together. That can also hold for the rare positives of a task such as sales, which
 * must stay in. So outliers must also be at most 1 in 100 of the rows with a label other than 0. */
static double find_odd_loss(const struct judge_tally *t)
{
    double n_above = 0, losses_below = 0;
    for (size_t i = 0; i < JUDGE_MAGNITUDES; i++) n_above += (double)t->magnitudes[i];
    const double few = total(t, NOT_ZERO) / ODD_ONE_IN;
    for (size_t i = 0; i + 1 < JUDGE_MAGNITUDES; i++) {
        n_above -= (double)t->magnitudes[i];
        losses_below += (double)t->magnitudes[i] * magnitude_limit(i);
        if (n_above <= few && magnitude_limit(i) > losses_below) return magnitude_limit(i);
    }
    return INFINITY;
}

/* ---- the means ---- */

/* Adds a row to the sums for the means. Here and below, the row stands for n rows. */
static void add_to_means(const struct scored_row *r, double n, double loss, struct judge_tally *t)
{
    add(t, ROWS, 1);
    add(t, ALL_ROWS, n);
    add(t, WEIGHT, n * (double)r->weight);
    add(t, WEIGHTED_TARGETS, n * (double)r->weight * (double)r->target);
    add(t, TARGETS, (double)r->target);
    add(t, LOSSES, n * loss);
    add(t, NEGATIVE, r->target < 0);
    if (isfinite(r->after))
        add(t, LOGITS, (double)r->after);
    else
        add(t, NOT_FINITE, 1);
}

/* Whether the task's loss aims at the mean. A formula or a loss with a limited slope, such as huber, does not. */
bool judge_predicts_mean(const struct model_task *task)
{
    return !task->formula && !loss_entries[task->loss]->largest_slope;
}

double judge_share_arrived(const struct model_task *task, double share)
{
    const bool can_scale = judge_predicts_mean(task) && loss_entries[task->loss]->link != LINK_EXPM1;
    return can_scale && share > 0 && share < 1 ? share : 0;
}

static void take_means(struct judging *j, const struct judge_tally *t)
{
    const double n = total(t, ALL_ROWS);
    j->constant = task_constant_logit(j->task, total(t, WEIGHTED_TARGETS) / total(t, WEIGHT), n);
    j->most_harm = task_most_harm(j->task, total(t, LOSSES), n);
    j->mean_logit = total(t, LOGITS) / total(t, ROWS);
    j->mean_target = total(t, TARGETS) / total(t, ROWS);
    j->evidence.finite = total(t, NOT_FINITE) == 0;
    j->evidence.has_equal_labels =
        (j->mean_target == 0 && total(t, NEGATIVE) == 0) || (j->mean_target == 1 && loss_is_binary(j->task->loss));
    j->has_levels = judge_predicts_mean(j->task) && total(t, NEGATIVE) == 0 && j->evidence.finite;
}

/* ---- the losses ---- */

/* Adds a row's losses under the new model and under the logit `other` to the tally, as the members of a struct
 * loss_pair from index `first` on. The row was sampled, and represents n rows. Its `squares` are multiplied by n *
 * n, so that the variance includes the error from sampling. Its `noise` is multiplied by only n, so that it
 * estimates the labels' noise in all rows. */
static void add_pair(const struct judging *j, const struct scored_row *r, double n, double other, size_t first,
                     struct judge_tally *t)
{
    struct loss_pair p = {0};
    loss_pair_add(&p, j->task, r, (double)r->after, other, j->most_harm);
    const double sums[PAIR_SUMS] = {p.rows, n * p.weight, n * p.own, n * p.other, n * n * p.squares, n * p.noise};
    for (size_t i = 0; i < PAIR_SUMS; i++) add(t, first + i, sums[i]);
}

static struct loss_pair pair_of(const struct judge_tally *t, size_t first)
{
    return (struct loss_pair){total(t, first),     total(t, first + 1), total(t, first + 2),
                              total(t, first + 3), total(t, first + 4), total(t, first + 5)};
}

static void add_losses(const struct judging *j, const struct scored_row *r, double n, struct judge_tally *t)
{
    if (j->has_served) add_pair(j, r, n, (double)r->before, LEARNT, t);
    add_pair(j, r, n, j->constant, WORTH, t);
    if (!j->evidence.finite) return;
    const double z = (double)r->after - j->mean_logit;
    const double y = (double)r->target - j->mean_target;
    add(t, LOGIT_SQUARES, z * z);
    add(t, TARGET_SQUARES, y * y);
    add(t, PRODUCTS, z * y);
    const double served = (double)r->before - j->mean_logit;
    add(t, SERVED_LOGITS, served);
    add(t, SERVED_SQUARES, served * served);
    add(t, SERVED_PRODUCTS, served * y);
    if (!j->has_levels) return;
    struct task_evidence level = {0};
    task_evidence_add_level(&level, j->task, r);
    const double error = level.after - level.labels;
    add(t, LEVEL_LABELS, n * level.labels);
    add(t, LEVEL_BEFORE, n * level.before);
    add(t, LEVEL_AFTER, n * level.after);
    add(t, LEVEL_VARIANCE, n * level.variance);
    if (n > 1) add(t, LEVEL_VARIANCE, n * (n - 1) * error * error); /* the variance from sampling */
}

static void take_losses(struct task_evidence *e, const struct judge_tally *t)
{
    const double spreads = total(t, LOGIT_SQUARES) * total(t, TARGET_SQUARES);
    e->learnt = pair_of(t, LEARNT);
    e->worth = pair_of(t, WORTH);
    e->agreement = spreads > 0 ? total(t, PRODUCTS) * sqrt(e->worth.rows / spreads) : 0;
    e->labels = total(t, LEVEL_LABELS);
    e->before = total(t, LEVEL_BEFORE);
    e->after = total(t, LEVEL_AFTER);
    e->variance = total(t, LEVEL_VARIANCE);
}

/* Sets j->signal: how well each model orders the labels of a binary task, as an estimate of 2 AUC - 1. It rescales
 * the correlation of logits and labels, whose variance under chance is 1 / n. That of 2 AUC - 1 is 1 / (3 n p (1 -
 * p)), where p is the positive rate. */
static void take_signal(struct judging *j, const struct judge_tally *t)
{
    const double n = j->evidence.worth.rows, targets = total(t, TARGET_SQUARES);
    if (!loss_is_binary(j->task->loss) || !(targets > 0)) return;
    const double sum = total(t, SERVED_LOGITS), error = 1 / sqrt(3 * targets);
    const double spreads = (total(t, SERVED_SQUARES) - sum * sum / n) * targets;
    const double served = spreads > 0 ? total(t, SERVED_PRODUCTS) * sqrt(n / spreads) : 0;
    j->signal = (struct label_signal){j->evidence.agreement * error, served * error, error};
}

/* ---- visits ---- */

/* Converts a row's label and the two models' scores to a target and logits. Outliers are found by the served model's
 * loss. A new task has no served model, so the candidate's score takes its place. */
static struct scored_row score_row(const struct judging *j, const struct judged_row *row)
{
    const enum loss_kind loss = j->task->loss;
    const double unit = loss_has_duration(loss) ? (double)row->duration : 1;
    const float served = j->has_served ? row->served : row->candidate;
    const double scale = (j->arrived > 0 ? j->arrived : 1) / unit;
    return (struct scored_row){.target = (float)target_of_label(loss, (double)row->label, unit),
                               .weight = row->weight,
                               .before = (float)task_logit(j->task, (double)served * scale),
                               .late = NAN,
                               .after = (float)task_logit(j->task, (double)row->candidate * scale)};
}

void judge_add(const struct judging *j, const struct judged_row *row, struct judge_tally *to)
{
    if (isnan(row->label) || row->weight == 0) return;
    if (j->has_served && !isfinite(row->served)) return;
    if (j->limits && fit_is_extreme(j->limits, row->label, 0)) return;
    const struct scored_row r = score_row(j, row);
    double loss = task_loss(j->task, (double)r.before, &r);
    if (!isfinite(loss) && j->has_served) return;
    if (!isfinite(loss)) loss = 0; /* keeps the row, so that a new task with a non-finite score is rejected */
    const double n = (double)row->stands_for;
    const double weighted = n * (double)r.weight * loss;
    if (j->visit == FINDING_ODD_ROWS) {
        to->magnitudes[magnitude_of(weighted)]++;
        add(to, NOT_ZERO, r.target != 0);
    } else if (weighted >= j->odd_loss) {
        return;
    } else if (j->visit == FINDING_MEANS) {
        add_to_means(&r, n, loss, to);
    } else {
        add_losses(j, &r, n, to);
    }
}

bool judge_end_visit(struct judging *j, const struct judge_tally *all)
{
    switch (j->visit++) {
    case FINDING_ODD_ROWS:
        j->odd_loss = find_odd_loss(all);
        return true;
    case FINDING_MEANS:
        if (total(all, ROWS) == 0) return false;
        take_means(j, all);
        return true;
    default:
        take_losses(&j->evidence, all);
        take_signal(j, all);
        return false;
    }
}

void judge_rows(struct judging *j, const struct judged_row *rows, size_t n)
{
    struct judge_tally all;
    do {
        all = (struct judge_tally){0};
        for (size_t i = 0; i < n; i++) judge_add(j, &rows[i], &all);
    } while (judge_end_visit(j, &all));
}

/* ---- verdicts ---- */

const char *judge_measure(const struct model_task *task)
{
    if (task->formula) return "loss_expression";
    return loss_is_binary(task->loss) ? "logloss" : loss_names[task->loss];
}

enum judge_verdict judge_verdict(const struct task_evidence *e, bool has_served, double tolerance)
{
    if ((has_served ? e->learnt : e->worth).rows < EVIDENCE_LEAST_ROWS) return JUDGE_TOO_FEW;
    if (e->has_equal_labels && e->finite) return JUDGE_EQUAL_LABELS;
    const bool is_worse = has_served ? loss_pair_exceeds(&e->learnt, task_tolerance(e, tolerance), CERTAIN_DAILY)
                                     : !task_is_sound(e, tolerance);
    return is_worse ? JUDGE_WORSE : JUDGE_OK;
}

bool judge_labels_seem_incomplete(const struct task_evidence *e)
{
    return e->after > e->labels && e->after >= e->before && e->agreement > 0 && task_is_off_by(e, LEAST_SHORTFALL);
}
