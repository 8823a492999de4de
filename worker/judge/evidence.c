#include "worker/judge/evidence.h"

#include <math.h>

#include "common/kinds/loss.h"
#include "common/math/fmath.h"
#include "common/math/target.h"
#include "model/train/loss_formula.h"

static const double MOST_BIAS = 1.5; /* the largest tolerated ratio of scores to labels, or the reverse */
/* One row's loss counts as at most this much worse under one model than under the other. The unit is nats for a log
 * loss, and otherwise the mean loss of a row. */
static const double MOST_HARM = 10;
/* A floor that is added to every recall, so that a model that finds nothing can still be compared. */
static const double RECALL_FLOOR = 1e-4;
/* Before a score is converted to a logit, a probability is kept LEAST_SHARE from 0 and 1, and a positive amount
 * LEAST_AMOUNT from 0. Scores are floats, which cannot come nearer to 1, and little nearer to 0. */
static const double LEAST_SHARE = 1e-7, LEAST_AMOUNT = 1e-30;

/* ---- losses ---- */

double task_logit(const struct model_task *task, double score)
{
    if (isnan(score)) return score;
    switch (loss_entries[task->loss]->link) {
    case LINK_SIGMOID:
        return target_logit(task->loss, fmin(fmax(score, LEAST_SHARE), 1 - LEAST_SHARE));
    case LINK_EXP:
        return target_logit(task->loss, fmax(score, LEAST_AMOUNT));
    case LINK_EXPM1:
        return fmath_log1p(fmax(score, 0));
    case LINK_IDENTITY:
        break;
    }
    return score;
}

/* Returns a row's loss by the task's formula. Losses are compared by their ratio, but a formula may leave out a term
 * without a gradient, and so be negative. It is then raised until a perfect prediction has a loss of 0. */
static double formula_loss(const struct model_task *task, double logit, double target)
{
    const bool is_log = loss_entries[task->loss]->link == LINK_EXPM1;
    const double label = is_log ? target_value(task->loss, target, 1) : target;
    double slope;
    const double perfect = loss_formula_value(task->formula, task->loss, task_logit(task, label), label, &slope);
    return loss_formula_value(task->formula, task->loss, logit, label, &slope) -
           (isfinite(perfect) ? fmin(perfect, 0) : 0);
}

double task_loss(const struct model_task *task, double logit, const struct scored_row *r)
{
    double slope;
    if (task->formula) return formula_loss(task, logit, (double)r->target);
    return loss_value(task->loss, task->loss_parameter, logit, (double)r->target, &slope);
}

void loss_pair_add(struct loss_pair *p, const struct model_task *task, const struct scored_row *r, double own_logit,
                   double other_logit, double most)
{
    double weight = (double)r->weight, other = task_loss(task, other_logit, r);
    double own = fmin(task_loss(task, own_logit, r), other + most);
    p->rows++;
    p->weight += weight;
    p->own += weight * own;
    p->other += weight * other;
    p->squares += weight * weight * (own - other) * (own - other);
    if (!loss_is_binary(task->loss) || task->formula) return;
    double rate = fmath_sigmoid(other_logit);
    double gap = weight * fmin(fabs(own_logit - other_logit), most);
    p->noise += rate * (1 - rate) * gap * gap;
}

void loss_pair_add_recalls(struct loss_pair *p, double own, double other)
{
    p->rows++;
    p->weight++;
    p->own += other + RECALL_FLOOR;
    p->other += own + RECALL_FLOOR;
    p->squares += (own - other) * (own - other);
}

double loss_pair_own(const struct loss_pair *p, bool is_recall)
{
    if (!(p->weight > 0)) return 0;
    return is_recall ? fmax(p->other / p->weight - RECALL_FLOOR, 0) : p->own / p->weight;
}

double loss_pair_other(const struct loss_pair *p, bool is_recall)
{
    const struct loss_pair swapped = {.weight = p->weight, .own = p->other, .other = p->own};
    return loss_pair_own(&swapped, is_recall);
}

static bool has_nats(const struct model_task *task)
{
    return target_is_share(task->loss) && !task->formula;
}

double task_most_harm(const struct model_task *task, double losses, double n)
{
    if (has_nats(task)) return MOST_HARM;
    return n > 0 ? MOST_HARM * losses / n : 0;
}

static double most_harm(const struct model_task *task, const struct scored_row *rows, size_t n)
{
    double sum = 0;
    for (size_t i = 0; i < n && !has_nats(task); i++) sum += task_loss(task, (double)rows[i].before, &rows[i]);
    return task_most_harm(task, sum, (double)n);
}

/* Returns the logit of a constant prediction for n labels with this mean. The mean is first smoothed to (n * mean +
 * 0.5) / (n + 1), so that a rate of 0 or 1 has a finite logit. A regression's mean is smoothed only if all its
 * labels are 0, because 0.5 may be huge in their unit. */
double task_constant_logit(const struct model_task *task, double mean, double n)
{
    if (target_is_share(task->loss) || !isfinite(target_logit(task->loss, mean))) mean = (mean * n + 0.5) / (n + 1);
    return target_logit(task->loss, mean);
}

static double constant_logit(const struct model_task *task, const struct scored_row *rows, size_t n)
{
    double sum = 0, weight = 0;
    for (const struct scored_row *r = rows; r < rows + n; r++) {
        sum += (double)r->weight * (double)r->target;
        weight += (double)r->weight;
    }
    return task_constant_logit(task, sum / weight, (double)n);
}

static double predicted_target(const struct model_task *task, float logit)
{
    if (loss_entries[task->loss]->link == LINK_EXPM1) return (double)logit;
    return target_value(task->loss, (double)logit, 1);
}

void task_evidence_add_level(struct task_evidence *e, const struct model_task *task, const struct scored_row *r)
{
    const double weight = (double)r->weight, after = predicted_target(task, r->after);
    const double error = weight * (after - (double)r->target);
    const double least = loss_is_binary(task->loss) ? after * (1 - after) : 0;
    e->labels += weight * (double)r->target;
    e->before += weight * predicted_target(task, r->before);
    e->after += weight * after;
    e->variance += fmax(error * error, weight * weight * least);
}

/* Returns how far one row's score of a binary task has moved between the two models, as the log loss that this
 * change would add if it were pure noise. It is the row's term of task_evidence.movement. */
static double movement(const struct scored_row *r)
{
    const double after = (double)r->after, before = (double)r->before;
    return (double)r->weight * (fmath_sigmoid(after) - fmath_sigmoid(before)) * (after - before) / 2;
}

/* Returns a z-score for whether the new model's logits rise with the labels: their correlation, times the square
 * root of the number of rows. */
static double agreement(const struct scored_row *rows, size_t n)
{
    double z_mean = 0, y_mean = 0, zz = 0, yy = 0, zy = 0;
    for (const struct scored_row *r = rows; r < rows + n; r++) {
        z_mean += (double)r->after / (double)n;
        y_mean += (double)r->target / (double)n;
    }
    for (const struct scored_row *r = rows; r < rows + n; r++) {
        double z = (double)r->after - z_mean, y = (double)r->target - y_mean;
        zz += z * z;
        yy += y * y;
        zy += z * y;
    }
    return zz * yy > 0 ? zy * sqrt((double)n / (zz * yy)) : 0;
}

void task_evidence_of(const struct model_task *task, const struct scored_row *rows, size_t n, struct task_evidence *out)
{
    *out = (struct task_evidence){.finite = true, .agreement = agreement(rows, n)};
    double constant = n ? constant_logit(task, rows, n) : 0;
    double most = most_harm(task, rows, n);
    for (const struct scored_row *r = rows; r < rows + n; r++) {
        double before = (double)r->before, late = (double)r->late;
        if (!isnan(late)) loss_pair_add(&out->unlearnt, task, r, late, before, most);
        loss_pair_add(&out->learnt, task, r, (double)r->after, before, most);
        loss_pair_add(&out->skill, task, r, isnan(late) ? before : late, constant, most);
        loss_pair_add(&out->worth, task, r, (double)r->after, constant, most);
        out->finite = out->finite && isfinite(r->after);
        if (!loss_is_binary(task->loss)) continue;
        if (!task->formula) task_evidence_add_level(out, task, r); /* a formula need not aim at the mean label */
        out->movement += movement(r);
    }
}

/* ---- what they prove ---- */

/* Returns the standard deviation of the difference between the two models' summed losses. It is estimated from the
 * rows, but is never below what p->noise, the expected noise of the labels, implies. Rows that happen to have no
 * positive label would give too small an estimate. */
double loss_pair_deviation(const struct loss_pair *p)
{
    double difference = p->own - p->other;
    return sqrt(fmax(p->squares - difference * difference / p->rows, p->noise));
}

bool loss_pair_exceeds(const struct loss_pair *p, double tolerance, enum certainty c)
{
    return p->rows >= EVIDENCE_LEAST_ROWS && p->own > p->other * (1 + tolerance) &&
           p->own - p->other > (double)c * loss_pair_deviation(p);
}

double task_tolerance(const struct task_evidence *e, double tolerance)
{
    const double served = e->learnt.other, constant = e->worth.other;
    const double share_of_gain = 10 * tolerance;
    if (e->is_recall || share_of_gain >= 1 || !(served > 0)) return tolerance;
    return fmin(tolerance, share_of_gain * fmax(constant - served, 0) / served);
}

bool task_is_off_by(const struct task_evidence *e, double factor)
{
    return fabs(e->after - e->labels) > CERTAIN_ALWAYS * sqrt(e->variance) &&
           fmax(e->after / e->labels, e->labels / e->after) > factor;
}

bool task_is_biased(const struct task_evidence *e)
{
    return task_is_off_by(e, MOST_BIAS);
}

bool task_is_sound(const struct task_evidence *e, double tolerance)
{
    return e->finite && !loss_pair_exceeds(&e->worth, tolerance, CERTAIN_ALWAYS) && e->agreement > -CERTAIN_ALWAYS;
}
