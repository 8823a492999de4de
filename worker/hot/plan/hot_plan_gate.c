/* Columns that follow names. The last layer of a gate has one per expert: the task's own
 * ones in order, then the shared ones; the shared gate has those of all tasks in order, then
 * the shared ones. Rows of lr and of wide parts have one per task. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "model/assemble/tables.h"
#include "worker/hot/plan/hot_plan_impl.h"

/* gate/level0/GROUP/layer1/w/FEATURE in parts. */
struct gate_name {
    struct hot_part member, level, group;
};

static bool parse(const char *name, struct gate_name *g)
{
    g->member = hot_member(name);
    name += g->member.n;
    if (strncmp(name, "gate/level", 10) != 0) return false;
    g->level = (struct hot_part){name + 5, strcspn(name + 5, "/")};
    g->group = hot_task(name);
    const char *layer = name + hot_unit(name);
    return g->group.n && !strncmp(layer, "/layer", 6);
}

bool hot_is_gate(const char *name)
{
    struct gate_name g;
    return parse(name, &g);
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

/* Names of units, expert/level0/GROUP/0 ..., appended to out[max]. */
static size_t group_experts(const struct hot_side *side, const struct gate_name *g,
                            struct hot_part group, char (*out)[HOT_NAME], size_t n, size_t max)
{
    for (size_t i = 0; n < max; i++) {
        char slash[HOT_NAME];
        snprintf(slash, sizeof slash, "%.*sexpert/%.*s/%.*s/%zu/", (int)g->member.n, g->member.at,
                 (int)g->level.n, g->level.at, (int)group.n, group.at, i);
        if (!begins(side, slash)) break;
        slash[strlen(slash) - 1] = '\0';
        memcpy(out[n++], slash, strlen(slash) + 1);
    }
    return n;
}

static size_t gate_experts(const struct hot_side *side, const struct gate_name *g,
                           struct hot_part group, char (*out)[HOT_NAME], size_t max)
{
    const struct hot_part shared = {"shared", 6};
    size_t n = 0;
    if (!hot_part_is(group, "shared"))
        return group_experts(side, g, shared, out,
                             group_experts(side, g, group, out, 0, max), max);
    for (size_t k = 0; k < side->settings->n_tasks; k++) {
        const char *task = side->settings->tasks[k].name;
        n = group_experts(side, g, (struct hot_part){task, strlen(task)}, out, n, max);
    }
    return group_experts(side, g, shared, out, n, max);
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
static bool expert_loaded(const struct planning *pl, const char *expert)
{
    char prefix[HOT_NAME + 1];
    snprintf(prefix, sizeof prefix, "%s/", expert);
    return text_set_find(&pl->loaded, raw_text_of(prefix)) != SET_NONE;
}

/* The column of the source that stands for what is now this expert. */
static enum status find_column(struct planning *pl, const struct hot_target *t,
                               const char *expert, char (*old)[HOT_NAME], size_t n_old, int *out)
{
    size_t by, by2;
    bool copies = t->task != SIZE_MAX && pl->p->new_task[t->task];
    const char *task = copies ? pl->p->settings->tasks[t->task].name : NULL;
    const char *name = expert;
    *out = HOT_CLOSED;
    if (copies && hot_part_is(hot_task(expert), task))
        name = with_task(pl, expert, pl->h->new_task.gate);
    else if (!expert_loaded(pl, expert))
        return ST_OK;
    if (name) name = hot_renamed(pl->p->arena, &pl->h->rename, name, pl->now.features, &by, &by2);
    if (!name) return hot_no_memory(pl);
    for (size_t i = 0; i < n_old; i++)
        if (!strcmp(old[i], name)) *out = (int)i;
    return ST_OK;
}

static enum status fill_columns(struct planning *pl, struct hot_target *t,
                                char (*now)[HOT_NAME], char (*old)[HOT_NAME], size_t n_old)
{
    int *columns = arena_take(pl->p->arena, t->cols, sizeof *columns);
    bool any = false;
    if (!columns) return hot_no_memory(pl);
    for (size_t j = 0; j < t->cols; j++) {
        TRY(find_column(pl, t, now[j], old, n_old, &columns[j]));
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
    struct gate_name now, then;
    *known = false;
    if (!parse(t->name, &now) || !parse(t->source, &then)) return ST_OK;
    bool last = hot_is_last_layer(&pl->now, t->name);
    if (!last || !hot_is_last_layer(&pl->then, t->source)) return ST_OK;
    size_t max = (t->cols > t->source_cols ? t->cols : t->source_cols) + 1;
    char(*names)[HOT_NAME] = mem_array(2 * max, sizeof *names);
    if (!names) return hot_no_memory(pl);
    size_t n = gate_experts(&pl->now, &now, now.group, names, max);
    size_t n_old = gate_experts(&pl->then, &then, then.group, names + max, max);
    *known = n == t->cols && n_old == t->source_cols;
    enum status st = *known ? fill_columns(pl, t, names, names + max, n_old) : ST_OK;
    mem_free(names);
    return st;
}

/* ---- tables with a column per task ---- */

bool hot_is_by_task(const struct hot_side *side, const char *name)
{
    const char *table = name + strlen("table/");
    return side->settings->model.type == MODEL_LR || model_tables_source(table) != table;
}

static bool has_all_tasks(const struct hot_side *side, const char *name, size_t cols)
{
    return hot_is_by_task(side, name) && cols == side->settings->n_tasks;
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
    *out = k == SIZE_MAX ? HOT_CLOSED : (int)k;
    return ST_OK;
}

enum status hot_task_columns(struct planning *pl, struct hot_target *t)
{
    size_t cols = t->cols / t->members, old = t->source_cols / t->source_members;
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
