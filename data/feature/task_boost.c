#include "data/feature/task_boost.h"

#include <math.h>

#include "common/config/auto_weight.h"
#include "common/config/shape.h"
#include "common/kinds/loss.h"
#include "data/feature/fit_impl.h"
#include "data/feature/label_rules.h"

/* The bounds of a boost. Tasks within a factor of LEAST_BOOST learn well together. Beyond MOST_BOOST, a few
 * positives add mostly noise. */
enum { LEAST_BOOST = 2, MOST_BOOST = 20, MOST_WEIGHT = 10 };

double task_boost_slope(double rate)
{
    return sqrt(rate * (1 - rate));
}

/* The boost is `largest` / `own`, the ratio of the strongest task's typical gradient to this task's. It is rounded
 * to a whole number, so that it stays the same when the rates of positives drift a little from day to day. */
double task_boost_beside(double own, double largest)
{
    if (!(own > 0) || largest < LEAST_BOOST * own) return 1;
    return fmin(MOST_BOOST, round(largest / own));
}

double task_boost_as_weight(double own, double largest)
{
    return own > 0 ? fmin(MOST_WEIGHT, floor(largest / own)) : 1;
}

/* Whether the settings allow a boost for the task. There is none with the balancing method `uncertainty`, which
 * learns the tasks' weights, or with a loss_expression, which may have a weight built in. With SGD there is none
 * either, because it would act as a higher learning rate. */
static bool may_boost(const struct settings *s, size_t task)
{
    return auto_weight_applies(s, task) && s->model.balance.kind != BALANCE_UNCERTAINTY &&
           !s->tasks[task].loss_expression.text && !shape_has_sgd(s);
}

/* Whether a task needs no boost because, in a hot start, it has private embeddings (own_dim). A boost exists to let
 * a task influence the shared embeddings. But those barely change once a hot start has loaded them, and this task
 * learns about ids in its private ones. So a boost would only disturb the other tasks. */
static bool learns_by_itself(const struct settings *s, size_t task)
{
    return s->hot_start.from && s->hot_start.mode != HOT_COLD && s->tasks[task].own_dim > 1 &&
           s->model.balance.kind != BALANCE_MGDA;
}

static bool is_learnt_binary(const struct fit *f, size_t task)
{
    const struct task_cfg *t = &f->schema->settings->tasks[task];
    return loss_is_binary(t->loss) && t->weight > 0;
}

size_t task_boost_rarest_task(const struct fit *f)
{
    const size_t n = f->schema->settings->n_tasks;
    size_t rarest = n;
    for (size_t k = 0; k < n; k++)
        if (is_learnt_binary(f, k) && (rarest == n || task_boost_slope(f->base[k]) < task_boost_slope(f->base[rarest])))
            rarest = k;
    return rarest;
}

/* Returns the typical gradient of the binary task whose loss has the largest one. Boosts scale the other tasks'
 * gradients up to this size. A task's configured weight counts only up to 1: a higher weight is meant to favour that
 * task, so the others must not be boosted to match it. */
static double largest_slope(const struct fit *f)
{
    const struct settings *s = f->schema->settings;
    double largest = 0;
    for (size_t k = 0; k < s->n_tasks; k++)
        if (is_learnt_binary(f, k)) largest = fmax(largest, fmin(s->tasks[k].weight, 1) * task_boost_slope(f->base[k]));
    return largest;
}

/* Returns the typical gradient of the task's loss for one row; the smaller it is, the larger is the task's boost.
 * The loss is a mean over the labelled rows only, so each row's gradient grows if few rows have a label. The result
 * accounts for that once under a quarter of the rows have one. Otherwise the boosted gradients would be over twice
 * those of the strongest task. */
static double own_slope(const struct fit *f, size_t task)
{
    const double labelled = fmin(4 * f->label_facts[task].labelled, 1);
    return task_boost_slope(f->base[task]) / (labelled > 0 ? sqrt(labelled) : 1);
}

void task_boost_decide(struct fit *f)
{
    const struct settings *s = f->schema->settings;
    const double largest = largest_slope(f);
    double weakest = largest;
    for (size_t k = 0; k < s->n_tasks; k++) {
        if (!is_learnt_binary(f, k)) continue;
        if (may_boost(s, k)) f->boosts[k] = task_boost_beside(own_slope(f, k), largest);
        weakest = fmin(weakest, s->tasks[k].weight * f->boosts[k] * task_boost_slope(f->base[k]));
        if (learns_by_itself(s, k)) f->boosts[k] = 1;
    }
    /* A regression's loss weight was lowered to match the small gradients of the rarest binary task. Boosts enlarge
     * those gradients, so the regression gets a matching boost. */
    for (size_t k = 0; k < s->n_tasks; k++)
        if (f->weight_caps[k] != FIT_NO_CAP && may_boost(s, k)) f->boosts[k] = label_rules_rise(f, k, weakest);
}

double task_boost(const struct fit *f, size_t task)
{
    return f->boosts[task];
}

size_t task_boost_phase_epochs(uint64_t epoch_steps)
{
    enum { LEAST_STEPS = 100 };
    return epoch_steps ? (LEAST_STEPS - 1) / epoch_steps + 1 : 1;
}

double task_boost_in_phase(const struct fit *f, size_t task, enum boost_phase phase)
{
    const struct settings *s = f->schema->settings;
    const double boost = f->boosts[task];
    if (phase == BOOST_MULTIPLIES || boost == 1 || task_boost_lasts(s)) return boost;
    return phase == BOOST_DIVIDES && loss_is_binary(s->tasks[task].loss) ? 1 / boost : 1;
}

bool task_boost_lasts(const struct settings *s)
{
    for (size_t i = 0; i < s->n_tables; i++)
        if (s->tables[i].evict.each_epoch) return true;
    return s->model.balance.kind == BALANCE_MGDA;
}
