#include "worker/learnt/start_facts.h"

#include <math.h>
#include <string.h>

#include "common/base/smaller.h"
#include "common/config/same_meaning.h"
#include "common/kinds/loss.h"
#include "data/feature/funnel.h"
#include "data/feature/schema_compare.h"
#include "data/prepared/fit/trial_fit.h"
#include "data/prepared/learnt/soft_labels.h"
#include "model/assemble/assemble.h"
#include "worker/learnt/source_tasks.h"

/* ---- the rows ---- */

uint64_t start_facts_tied_tasks(const struct settings *s, size_t task)
{
    uint64_t tasks = learnt_task_bit(task);
    const size_t step = funnel_step(s, task);
    for (size_t i = 0; step != SIZE_MAX && i < step; i++) tasks |= learnt_task_bit(s->model.steps.v[i]);
    return tasks;
}

static size_t follows_of(const struct settings *s, size_t task)
{
    const size_t step = funnel_step(s, task);
    return step && step != SIZE_MAX && s->model.steps.v[step - 1] < MOST_RULED_TASKS ? 1 + s->model.steps.v[step - 1]
                                                                                     : 0;
}

/* Whether a task has the labels and examples of its task in the source, so that their rates can be compared. */
static bool is_comparable(const struct settings *now, size_t task, const struct settings *then)
{
    const struct task_cfg *t = &now->tasks[task], *old = source_task_of(now, t, then);
    if (!old || !schema_same_expression(task_condition(t), task_condition(old))) return false;
    const size_t before = follows_of(now, task), old_before = follows_of(then, (size_t)(old - then->tasks));
    if (!before != !old_before) return false;
    if (before && source_task_of(now, &now->tasks[before - 1], then) != &then->tasks[old_before - 1]) return false;
    return t->loss == old->loss || (loss_outputs_label(t->loss) && loss_outputs_label(old->loss));
}

double start_facts_recorded_rate(const struct learnt_slots *p, size_t task)
{
    const struct buffer *lists[] = {&p->timed, &p->files};
    const size_t width = slots_width(p);
    double n = 0, n_positive = 0;
    for (size_t list = 0; list < 2; list++)
        for (size_t i = 0; i < slots_count(p, lists[list]); i++) {
            const uint64_t *counts = slots_at(p, lists[list], i)->sums + width + 1 + task;
            n += (double)counts[SLOT_LABELLED * width];
            n_positive += (double)counts[SLOT_POSITIVE * width];
        }
    return n > 0 ? n_positive / n : (double)NAN;
}

/* Gives a binary task the rate against which its new labels are tested. The source's statistics weigh each row, and
 * the counts of the new labels do not, so a task that has or had a row_weight takes its rate from the record. */
static enum status add_rate(const struct row_comparison *c, const struct settings *then, size_t task,
                            struct task_facts *t, struct error *err)
{
    const struct session *s = c->session;
    const struct task_cfg *cfg = &s->spec.settings->tasks[task];
    double mean_positive = 1; /* a label between 0 and 1 counts partly as positive, partly as negative */
    if (!loss_is_binary(cfg->loss) || !(c->tally.tested & learnt_task_bit(task))) return ST_OK;
    const bool is_weighted = cfg->row_weight.text || source_task_of(s->spec.settings, cfg, then)->row_weight.text;
    t->rate = is_weighted ? start_facts_recorded_rate(&c->before, task) : source_task_rates(s, task)[1];
    if (learning_rule_lacking_class(t->rate, t->n_labels, t->n_positive) == FLAW_NO_NEGATIVES)
        TRY(soft_labels_mean(s->train, task, &mean_positive, err));
    t->n_positive *= mean_positive;
    return ST_OK;
}

/* A task that starts from another one's weights, with a name and a label of its own, is added too. */
static bool is_added(const struct row_comparison *c, const struct settings *then, size_t task)
{
    const bool is_new = c->plan->new_tasks & learnt_task_bit(task);
    if (!then) return is_new;
    for (size_t old = 0; old < then->n_tasks; old++)
        if (!strcmp(then->tasks[old].name, c->session->spec.settings->tasks[task].name))
            return !source_task_rates(c->session, task);
    return is_new || !source_task_rates(c->session, task);
}

enum status start_facts_count(struct row_comparison *c, const struct settings *then, struct learning_facts *out,
                              uint64_t *comparable, struct error *err)
{
    const struct settings *s = c->session->spec.settings;
    const struct learnt_verdict *v = &c->partial;
    *out = (struct learning_facts){.n_tasks = smaller(s->n_tasks, MOST_RULED_TASKS), .source_can_score = true};
    *comparable = c->n_spared = 0;
    for (size_t k = 0; k < out->n_tasks; k++) {
        struct task_facts *t = &out->tasks[k];
        TRY(comparison_judge(c, start_facts_tied_tasks(s, k), &c->partial, err));
        if (v->n_spared > c->n_spared) c->n_spared = v->n_spared;
        *t = (struct task_facts){.is_added = is_added(c, then, k),
                                 .is_active = s->tasks[k].weight > 0,
                                 .retrieves = k >= s->n_ranking_tasks,
                                 .follows = follows_of(s, k),
                                 .remains = {.is_intact = true},
                                 .n_learnt = v->n_skipped_labels[k] + v->n_unlabelled,
                                 .n_kept = v->n_skipped_labels[k],
                                 .n_new = v->n_rows - v->n_skipped,
                                 .n_labels = (double)v->n_labelled[k],
                                 .n_positive = (double)v->n_positive[k],
                                 .rate = NAN,
                                 .has_masked = v->masked_tasks & learnt_task_bit(k)};
        if (t->is_added || !then || !is_comparable(s, k, then)) continue;
        *comparable |= learnt_task_bit(k);
        TRY(add_rate(c, then, k, t, err));
    }
    if (s->n_tasks <= MOST_RULED_TASKS) return ST_OK;
    TRY(comparison_judge(c, learnt_task_bit(MOST_RULED_TASKS), &c->partial, err));
    out->later_tasks_learn = v->n_skipped < v->n_rows;
    return ST_OK;
}

/* ---- the plan ---- */

/* `trial` is a copy of the session, which has statistics of its own, and gets its own changes and model. */
static enum status read_plan(struct session *trial, enum model_change change, struct learning_facts *f,
                             struct error *err)
{
    const struct settings *s = trial->spec.settings;
    TRY(assemble_settle_units(s, trial->tables->graph, trial->fit, err));
    TRY(hot_changes_make(trial->schema, trial->fit, trial->hot, &trial->changes, err));
    TRY(session_assemble(trial, &trial->model, err));
    struct hot_model m = {.tables = trial->tables->name,
                          .dims = trial->tables->dim,
                          .n_tables = trial->tables->n,
                          .graph = model_graph(trial->model),
                          .changes = trial->changes};
    m.tensors = model_tensors(trial->model, &m.n_tensors);
    struct hot_plan *plan = NULL;
    enum status st = hot_plan_make(s, &m, trial->hot, ckpt_path(trial->hot), &plan, err);
    f->lacks_plan = st == ST_MISMATCH;
    for (size_t k = 0; st == ST_OK && m.changes && k < f->n_tasks; k++)
        if (!f->tasks[k].is_added && m.changes->tasks[k].old != SIZE_MAX)
            st = hot_remains_of(plan, &m, change, k, &f->tasks[k].remains, err);
    hot_plan_destroy(plan);
    return st;
}

enum status start_facts_plan(const struct row_comparison *c, struct learning_facts *f, struct error *err)
{
    struct session trial = *c->session;
    struct hot_past past = {trial.spec.settings, trial.hot};
    const struct fit_source tasks = {hot_past_task, &past};
    struct error why = {0};
    enum status st =
        fit_compute_on_trial(trial.train, session_lane_rows(trial.spec.settings), &tasks, &trial.fit, &why);
    if (st == ST_OK) st = team_agree(trial.team, read_plan(&trial, c->change, f, &why), &why);
    model_destroy(trial.model);
    hot_changes_destroy(trial.changes);
    fit_destroy(trial.fit);
    if (st != ST_PEER && st != ST_STOPPED && st != ST_NOMEM && st != ST_IO) return ST_OK;
    *err = why;
    return st;
}
