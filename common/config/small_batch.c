#include "common/config/small_batch.h"

#include <math.h>

#include "common/config/config.h"
#include "common/config/lists.h"

/* A weight decay that shrinks a weight by less than this share in a run hardly changes the model. */
static const double WEAK_DECAY = 0.1;

bool small_batch_is_allowed(const struct settings *s)
{
    return shape_is_open(s, "train.batch_size") && !config_given(s, "train.base_batch_size") && !s->follow.enabled &&
           !s->retrieve;
}

static bool has_sparse_penalty(const struct settings *s)
{
    const struct optimizer_cfg *wide = &s->model.wide_optimizer;
    for (const struct table_cfg *t = s->tables; t < s->tables + s->n_tables; t++)
        if (t->l2 > 0 || t->optimizer.l1 > 0 || t->optimizer.l2 > 0) return true;
    return wide->l1 > 0 || wide->l2 > 0;
}

/* Names the setting of the model that prevents a smaller batch, or gives NULL. tests/bench/studies.md has the
 * measurements. */
static const char *obstacle_of_model(const struct settings *s)
{
    if (s->train.epochs > 1) return "train.epochs is above 1, and a small batch overfits in later epochs";
    if (has_sparse_penalty(s)) return "the strength of l1 and l2 depends on the batch";
    if (lists_are_learnt(s)) return "a smaller batch is untested with list_weight";
    return shape_why_fixed(s) ? "a smaller batch is untested with these optimisers" : NULL;
}

/* A staleness that mtps has chosen follows the choice of the batch, so only a written one is an obstacle. */
static const char *obstacle_of_staleness(const struct settings *s)
{
    const bool is_written = s->train.staleness && !shape_is_open(s, "train.staleness");
    return is_written ? "a smaller batch is untested with train.staleness" : NULL;
}

/* Looks for a setting, counted in steps, that ends or slows the learning, such as train.max_steps. With a smaller
 * batch it would act after fewer rows. Returns a clause that names it, or NULL. */
static const char *obstacle_of_steps(const struct settings *s, uint64_t steps)
{
    const struct train_cfg *t = &s->train;
    const double patience = (double)t->eval_every.steps * (double)t->early_stop_patience;
    if (t->has_max_steps && t->max_steps && t->max_steps < steps) return "train.max_steps would cover fewer rows";
    if (t->schedule.decay == DECAY_STEP && t->schedule.decay_every < steps)
        return "train.schedule.decay.step would lower the learning rates after fewer rows";
    if (t->early_stop && t->eval_every.steps && patience < (double)steps)
        return "train.early_stop would lose its patience after fewer rows";
    if (s->publish.max_age && s->publish.max_age < steps) return "publish.max_age would leave out more ids";
    if (t->optimizer.lr * t->optimizer.weight_decay * (double)steps > WEAK_DECAY)
        return "more steps would make weight_decay stronger";
    return NULL;
}

static uint64_t steps_of_run(const struct settings *s, uint64_t rows, size_t batch)
{
    return (uint64_t)ceil(s->train.epochs * ceil((double)rows / (double)batch));
}

/* Looks for a setting of the hot start that is counted in steps, and so would cover fewer rows with a smaller batch.
 * Returns a clause that names it, or NULL. */
static const char *obstacle_of_hot_start(const struct settings *s, uint64_t rows, size_t batch, size_t usual_batch)
{
    enum { RUNS_OF_A_YEAR = 365 };
    const uint64_t steps = steps_of_run(s, rows, batch);
    const uint64_t usual_steps = steps_of_run(s, rows, usual_batch);
    const struct hot_start_cfg *h = &s->hot_start;
    const struct new_task_cfg *n = &h->new_task;
    /* hot_start.rows.max_age counts steps, back through all earlier runs. With smaller batches the same data takes
     * more steps, so the next hot start would drop embeddings sooner than the user meant. */
    if (h->rows.max_age && h->rows.max_age < RUNS_OF_A_YEAR * steps)
        return "hot_start.rows.max_age would leave out more ids";
    if (!h->from && !s->pretrain.given) return NULL;
    for (size_t i = 0; i < h->n_freeze; i++)
        if (h->freeze[i].until < steps) return "hot_start.freeze would cover fewer rows";
    if (n->only_new >= steps) return NULL; /* new_task.ramp and .open start after only_new, so never */
    if (n->only_new) return "hot_start.new_task.only_new would cover fewer rows";
    /* hot_start.new_task.ramp raises a new task's loss weight over a number of steps. It rules out the smaller batch
     * only if it lasts the whole run with the usual batch, but would end early with the smaller one. A ramp that
     * ends early with both is a mere warm-up, whose length matters little. */
    if (n->ramp >= usual_steps && n->ramp < steps) return "hot_start.new_task.ramp would cover fewer rows";
    if (config_given(s, "hot_start.new_task.open") && n->open >= usual_steps && n->open < steps)
        return "hot_start.new_task.open would cover fewer rows";
    return NULL;
}

struct small_batch small_batch_choose(const struct settings *s, uint64_t rows, size_t least, size_t workers,
                                      struct run_shape shape)
{
    struct small_batch out = {.shape = shape, .wanted = shape.batch};
    struct settings lowered = *s;
    if (!small_batch_is_allowed(s) || !rows || shape.batch != shape.base) return out;
    while (out.wanted > SHAPE_LEAST_BATCH && out.wanted >= 2 * least && out.wanted > s->train.lanes &&
           rows < SHAPE_SMALL_STEPS * out.wanted) {
        out.wanted /= 2;
        if (!out.obstacle) out.obstacle = obstacle_of_model(s);
        if (!out.obstacle) out.obstacle = obstacle_of_staleness(s);
        const uint64_t steps = (rows + out.wanted - 1) / out.wanted;
        if (!out.obstacle) out.obstacle = obstacle_of_steps(s, steps);
        if (!out.obstacle) out.obstacle = obstacle_of_hot_start(s, rows, out.wanted, shape.batch);
        if (out.obstacle) continue;
        lowered.train.batch_size = out.shape.batch = out.shape.base = out.wanted;
        if (settings_lanes_auto(s)) out.shape.lanes = settings_lanes_for(&lowered, workers);
    }
    return out;
}

double small_batch_later_rate(const struct settings *s, const struct settings *then)
{
    const size_t base = then->train.base_batch_size;
    const bool was_lowered = small_batch_is_allowed(s) && !obstacle_of_model(then) && !obstacle_of_staleness(s) &&
                             base >= SHAPE_LEAST_BATCH && SHAPE_BASE_BATCH % base == 0;
    return was_lowered && s->train.epochs > 1 ? (double)base / SHAPE_BASE_BATCH : 1;
}
