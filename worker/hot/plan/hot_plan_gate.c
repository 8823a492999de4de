/* Columns that follow names. The last layer of a mixture's gate has one for each expert. Rows of
 * linear and wide blocks have one for each task. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "model/assemble/tables.h"
#include "worker/hot/plan/hot_plan_impl.h"

bool hot_is_gate(const struct hot_target *t)
{
    return t->block && t->block->kind == &block_mixture;
}

/* Whether the name of a tensor begins with the text, which ends with a slash. */
static bool begins(const struct hot_side *side, const char *with)
{
    return text_set_find(&side->prefixes, raw_text_of(with)) != SET_NONE;
}

bool hot_is_last_layer(const struct hot_side *side, const char *name)
{
    char next[HOT_NAME];
    size_t unit = hot_unit(name);
    size_t layer = name[unit] ? strtoul(name + unit + strlen("/layer"), NULL, 10) : 0;
    snprintf(next, sizeof next, "%.*s/layer%zu/", (int)unit, name, layer + 1);
    return !begins(side, next);
}

/* ---- the new task's gate ---- */

static const char *with_task(struct planning *pl, const char *name, const char *task)
{
    struct hot_part p = hot_task(name);
    const char *out = arena_printf(pl->p->arena, "%.*s%s%s", (int)(p.at - name), name, task,
                                   p.at + p.n);
    if (!out) (void)hot_no_memory(pl);
    return out;
}

const char *hot_gate_copied(struct planning *pl, const char *name)
{
    size_t by, by2;
    const char *copy = with_task(pl, name, pl->h->new_task.gate);
    if (!copy) return NULL;
    copy = hot_renamed(pl->p->arena, &pl->h->rename, copy, pl->now.features, &by, &by2);
    if (!copy) (void)hot_no_memory(pl);
    return copy;
}

enum status hot_no_gate(struct planning *pl, const struct hot_target *t, const char *copy)
{
    error_set(pl->err, ST_MISMATCH, "hot_start.new_task.gate: %s cannot copy %s, which is not in "
              "the checkpoint", t->name, copy);
    return error_hint(pl->err, ST_MISMATCH,
                      "set it to a task that has this gate in the checkpoint, or to uniform");
}

/* ---- columns ---- */

/* Any part will do: weights of new features are none of the checkpoint. */
static bool expert_loaded(struct planning *pl, const struct hot_target *t, const struct block *expert)
{
    if (!pl->now.blocks[expert->index].has_tensors) return true;
    const char *prefix = hot_text(pl, "%.*s%s/", (int)hot_member(t->name).n, t->name, expert->name);
    return text_set_find(&pl->loaded, raw_text_of(prefix)) != SET_NONE;
}

static int place_among(struct block_list experts, const char *name)
{
    for (size_t i = 0; i < experts.n; i++)
        if (!strcmp(experts.v[i]->name, name)) return (int)i;
    return HOT_CLOSED;
}

/* The column of the source that stands for what is now this expert. */
static int find_column(struct planning *pl, const struct hot_target *t, const struct block *expert,
                       struct block_list old)
{
    bool copies = t->task != SIZE_MAX && pl->p->new_task[t->task] && expert->task == t->task;
    const char *name = copies ? with_task(pl, expert->name, pl->h->new_task.gate) : expert->name;
    if (!name || !(copies || expert_loaded(pl, t, expert))) return HOT_CLOSED;
    struct hot_part member = hot_member(t->name);
    name = hot_old_name(pl, hot_text(pl, "%.*s%s", (int)member.n, member.at, name));
    return place_among(old, name + hot_member(name).n);
}

/* The input whose fields a block keeps, as a gate or a sum does, unless the mixture has that input as
 * an expert of its own. Such a block stands in for its input. */
static const struct block *wrapped(const struct block *b, struct block_list experts)
{
    if (!b->kind || b->kind == &block_mlp || b->of.n == 0) return NULL;
    const struct block *input = b->of.v[0];
    bool keeps_fields = b->shape.width == input->shape.width && !strcmp(b->shape.fields->name, input->shape.fields->name);
    return keeps_fields && place_among(experts, input->name) == HOT_CLOSED ? input : NULL;
}

static enum status fill_columns(struct planning *pl, struct hot_target *t, struct block_list old)
{
    const struct block_list now = hot_experts(t->block);
    int *columns = arena_take(pl->p->arena, t->cols, sizeof *columns);
    bool any = false;
    if (!columns) return hot_no_memory(pl);
    for (size_t j = 0; j < t->cols; j++) {
        columns[j] = HOT_CLOSED;
        for (const struct block *b = now.v[j]; b && columns[j] == HOT_CLOSED; b = wrapped(b, now))
            columns[j] = find_column(pl, t, b, old);
        any |= columns[j] != HOT_CLOSED;
    }
    t->columns = columns;
    if (any) return ST_OK;
    t->action = HOT_INITIALISED;
    t->reason = "none of its experts is loaded";
    return ST_OK;
}

enum status hot_gate_columns(struct planning *pl, struct hot_target *t, bool *known)
{
    const struct model_tensor *source = pl->then.tensors[pl->then.n_tables + t->place];
    const struct block *old = source ? hot_graph_find(&pl->then.graph, source->block) : NULL;
    *known = false;
    if (!hot_is_gate(t) || !old || old->kind != &block_mixture) return ST_OK;
    if (!hot_is_last_layer(&pl->now, t->name) || !hot_is_last_layer(&pl->then, t->source)) return ST_OK;
    *known = hot_experts(t->block).n == t->cols && hot_experts(old).n == t->source_cols;
    return *known ? fill_columns(pl, t, hot_experts(old)) : ST_OK;
}

/* ---- tables with a column per task ---- */

bool hot_is_by_task(const struct hot_side *side, const char *name)
{
    const char *table = name + strlen("table/");
    if (hot_is_own(name)) return false;
    return name_index_find(&side->by_task, table) != SIZE_MAX || model_tables_source(table) != table;
}

static bool has_all_tasks(const struct hot_side *side, const char *name, size_t cols)
{
    return hot_is_by_task(side, name) && cols == side->settings->n_ranking_tasks;
}

/* The column of the checkpoint's tables that is the task's, in *out. Patterns meet it under
 * the name column/TASK. */
static enum status old_column(struct planning *pl, const char *task, int *out)
{
    size_t by, by2;
    struct arena *a = pl->p->arena;
    const char *name = arena_printf(a, "column/%s", task);
    *out = HOT_CLOSED;
    for (size_t i = 0; name && i < pl->h->exclude.n; i++)
        if (hot_fits(pl->h->exclude.v[i], name, pl->now.settings, pl->now.features)) return ST_OK;
    if (name) name = hot_renamed(a, &pl->h->rename, name, pl->now.features, &by, &by2);
    if (!name) return hot_no_memory(pl);
    size_t k = hot_task_of(pl->then.settings, name);
    *out = k < pl->then.settings->n_ranking_tasks ? (int)k : HOT_CLOSED;
    return ST_OK;
}

enum status hot_task_columns(struct planning *pl, struct hot_target *t)
{
    size_t cols = t->cols / t->members, old = t->source_cols / t->source_members;
    if (hot_is_imported(pl->ckpt)) return ST_OK; /* its columns have no names */
    if (!has_all_tasks(&pl->now, t->name, cols) || !has_all_tasks(&pl->then, t->source, old))
        return ST_OK;
    int *columns = arena_take(pl->p->arena, cols, sizeof *columns);
    if (!columns) return hot_no_memory(pl);
    bool moved = cols != old, fresh = false;
    for (size_t j = 0; j < cols; j++) {
        TRY(old_column(pl, pl->now.settings->tasks[j].name, &columns[j]));
        if (hot_change_column(pl, j)) columns[j] = HOT_CLOSED;
        moved |= columns[j] != (int)j;
        fresh |= columns[j] == HOT_CLOSED;
    }
    if (moved) t->columns = columns;
    if (fresh) t->reason = "weights for new tasks are newly initialised";
    return ST_OK;
}
