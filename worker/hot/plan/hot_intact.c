#include "worker/hot/plan/hot_intact.h"

#include <string.h>

#include "common/config/same_meaning.h"
#include "common/kinds/loss.h"
#include "data/feature/funnel.h"
#include "data/feature/schema_compare.h"
#include "model/assemble/tables.h"
#include "worker/hot/plan/hot_blocks.h"
#include "worker/hot/plan/hot_names.h"
#include "worker/hot/plan/rates.h"

/* One task in the new model, or in the source. */
struct view {
    const struct settings *settings;
    struct hot_graph blocks;
    size_t task;
    bool *reads; /* [n_blocks] its scores are computed from the block */
};

static size_t n_steps_before(const struct settings *s, size_t task)
{
    const size_t step = funnel_step(s, task);
    return step == SIZE_MAX ? 0 : step;
}

static void mark_outputs(const struct graph *g, size_t task, bool *reads)
{
    for (size_t i = 0; i < g->tasks[task].output.n; i++) reads[g->tasks[task].output.v[i]->index] = true;
    if (task < g->n_tasks) return;
    const struct graph_retrieval *r = &g->retrieval[task - g->n_tasks];
    for (size_t side = 0; side < N_SIDES; side++) reads[r->vector[side]->index] = true;
    if (r->bias) reads[r->bias->index] = true;
}

static enum status view_open(struct arena *a, const struct graph *g, struct view *v, struct error *err)
{
    TRY(hot_graph_make(a, g, &v->blocks, err));
    ARENA_ARRAY(a, v->reads, g->n_blocks + 1);
    TRY(arena_status(a, "plan of the hot start", err));
    mark_outputs(g, v->task, v->reads);
    for (size_t i = 0; hot_graph_couples_steps(g) && i < n_steps_before(v->settings, v->task); i++)
        mark_outputs(g, g->steps.v[i], v->reads);
    graph_mark_sources(g, v->reads);
    return ST_OK;
}

static bool reads_table(const struct view *v, const char *table)
{
    const struct graph *g = v->blocks.graph;
    for (size_t i = 0; i < g->n_features; i++)
        if (v->reads[i] && g->features[i].table && !strcmp(g->features[i].table, model_tables_source(table)))
            return true;
    return false;
}

static bool reads_part(const struct view *v, const struct hot_target *t)
{
    const size_t owner = hot_task_of(v->settings, t->name);
    if (t->is_table && !hot_is_own(t->name)) return reads_table(v, t->name + strlen("table/"));
    if (!t->block) return owner == SIZE_MAX || owner == v->task;
    return v->reads[t->block->index] || (owner == SIZE_MAX && t->block->kind->flags & BLOCK_ALL_TASKS);
}

/* Whether a part that is not loaded leaves the old scores as they were. */
static bool is_silent(const struct hot_plan *p, const struct view *now, const struct view *then,
                      enum model_change change, const struct hot_target *t)
{
    if (t->source || t->restarted) return false;
    if (t->zero || t->is_table || rates_was_implied(p, t)) return true;
    const bool is_new_block = t->block && !hot_graph_find(&then->blocks, t->block->name);
    if (is_new_block && (now->blocks.blocks[t->block->index].is_expert || graph_starts_at_zero(t->block))) return true;
    return change != CHANGE_OTHER && p->settings->hot_start.mode >= HOT_SPARSE_SHARED;
}

/* Whether a loaded part has all the values of the source, and only silent ones beside them. */
static bool is_whole(const struct hot_plan *p, enum model_change change, const struct hot_target *t)
{
    const struct hot_start_cfg *h = &p->settings->hot_start;
    const bool drops_rows = t->is_table && !t->holds_vectors && (h->rows.min_count > 1 || h->rows.max_age);
    return t->shrink == 1 && t->noise == 0 && !drops_rows && (!t->resized || change != CHANGE_OTHER);
}

/* Whether some block that the task reads computes another function than the source's block of that name. */
static bool has_other_function(const struct view *now, const struct view *then)
{
    const struct graph *g = now->blocks.graph;
    for (size_t i = g->n_features; i < g->n_blocks; i++) {
        const struct block *b = g->blocks[i], *old = now->reads[i] ? hot_graph_find(&then->blocks, b->name) : NULL;
        if (!old) continue;
        const struct mlp_cfg *x = graph_hidden_layers(b), *y = graph_hidden_layers(old);
        if (b->kind != old->kind || (x && x->layers.n && (x->activation != y->activation || x->norm != y->norm)))
            return true;
    }
    return false;
}

static bool follows_same_steps(const struct hot_changes *c, const struct view *now, const struct view *then)
{
    const size_t n = n_steps_before(now->settings, now->task);
    bool are_same = n == n_steps_before(then->settings, then->task);
    for (size_t i = 0; are_same && i < n; i++)
        are_same = c->tasks[now->settings->model.steps.v[i]].old == then->settings->model.steps.v[i];
    return are_same;
}

static bool means_the_same(const struct hot_changes *c, const struct view *now, const struct view *then)
{
    const struct task_cfg *a = &now->settings->tasks[now->task], *b = &then->settings->tasks[then->task];
    const bool has_same_loss = a->loss == b->loss || (loss_outputs_label(a->loss) && loss_outputs_label(b->loss));
    return has_same_loss && schema_same_expression(a->loss_expression.text, b->loss_expression.text) &&
           !c->tasks[now->task].other_labels && schema_same_expression(task_condition(a), task_condition(b)) &&
           follows_same_steps(c, now, then);
}

static uint64_t n_frozen_steps(const struct hot_plan *p, const struct view *now)
{
    uint64_t n = UINT64_MAX;
    if (p->only_new == UINT64_MAX && !p->is_learner[now->task]) return n;
    for (const struct hot_target *t = p->targets; t < p->targets + p->n; t++) {
        if (t->action != HOT_LOADED || t->holds_vectors || !reads_part(now, t)) continue;
        const uint64_t own = rates_frozen_steps(p, t);
        if (own < n) n = own;
    }
    return n;
}

static struct hot_remains judge(const struct hot_plan *p, const struct hot_changes *c, enum model_change change,
                                const struct view *now, const struct view *then)
{
    struct hot_remains r = {.is_intact = follows_same_steps(c, now, then) && !has_other_function(now, then)};
    bool loads_table = false;
    for (const struct hot_target *t = p->targets; t < p->targets + p->n; t++) {
        loads_table |= t->is_table && t->action == HOT_LOADED && !t->holds_vectors;
        if (!reads_part(t->action == HOT_SKIPPED ? then : now, t)) continue;
        if (t->action == HOT_INITIALISED)
            r.has_new_weights |= !is_silent(p, now, then, change, t);
        else if (t->action == HOT_SKIPPED || !is_whole(p, change, t))
            r.is_intact = false;
        else if (t->is_table && t->columns && now->task < t->cols / t->members)
            r.has_new_weights |= t->columns[now->task] == HOT_CLOSED; /* its column of a linear block */
    }
    r.is_intact &= !r.has_new_weights;
    r.n_frozen_steps = n_frozen_steps(p, now);
    r.suits_scores = loads_table && now->task < now->settings->n_ranking_tasks && means_the_same(c, now, then);
    return r;
}

enum status hot_remains_of(const struct hot_plan *p, const struct hot_model *m, enum model_change change, size_t task,
                           struct hot_remains *out, struct error *err)
{
    const struct hot_changes *c = m->changes;
    struct arena arena = {0};
    struct view now = {p->settings, .task = task}, then = {c->old_settings, .task = c->tasks[task].old};
    enum status st = view_open(&arena, m->graph, &now, err);
    if (st == ST_OK) st = view_open(&arena, model_graph(c->old_model), &then, err);
    if (st == ST_OK) *out = judge(p, c, change, &now, &then);
    hot_graph_close(&now.blocks);
    hot_graph_close(&then.blocks);
    arena_close(&arena);
    return st;
}
