/* Applies the changed meanings of features and tasks (hot_changes.h) to the tables and tensors in a hot start's
 * plan. */
#include <assert.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/schema_compare.h"
#include "model/assemble/tables.h"
#include "worker/hot/plan/hot_plan_impl.h"

void hot_restart(struct planning *pl, struct hot_target *t, const char *reason)
{
    t->action = HOT_INITIALISED;
    t->source = NULL;
    t->keep_state = false;
    t->restarted = pl->restarted = true;
    t->reason = reason;
}

void hot_restart_block(struct planning *pl, struct hot_target *t, const char *reason)
{
    bool *is_noted = &pl->now.blocks[t->block->index].is_noted;
    hot_restart(pl, t, reason);
    if (!*is_noted)
        pl->p->notes[pl->p->n_notes++] =
            (struct hot_note){hot_text(pl, "block/%s", t->block->name), "restarted", reason, true};
    *is_noted = true;
}

/* Marks a feature's change to be reported in the hot start's plan. It is called only when the change affects a table
 * or tensor that would otherwise be loaded, so other changes are not reported. */
static void note_feature(struct planning *pl, const struct hot_feature *f)
{
    assert((size_t)(f - pl->changes->features) < pl->changes->now->n_features);
    pl->noted[f - pl->changes->features] = true;
}

/* Marks a task's change to be reported. In pl->noted, the tasks follow the features. */
static void note_task(struct planning *pl, size_t task)
{
    pl->noted[pl->changes->now->n_features + task] = true;
}

/* ---- tables ---- */

static bool reads(const struct schema *s, size_t feature, const char *table)
{
    const struct schema_feature *f = &s->features[feature];
    return f->kind == FEATURE_ID && !strcmp(s->table_names[f->table], table);
}

/* Whether the rows of the checkpoint's table `source` are valid for a feature that did not read that table in the
 * checkpoint. Trained rows are not if either feature is a bucketed number, because a bucket's index means nothing
 * under other boundaries. */
static bool has_ids_of(const struct hot_changes *c, size_t feature, const char *source, bool declared)
{
    bool buckets = c->now->features[feature].cfg->bucketize, known = false;
    bool is_new = c->features[feature].old == SIZE_MAX;
    for (size_t j = 0; j < c->then->n_features; j++) {
        if (!reads(c->then, j, source)) continue;
        known = true;
        if (buckets || c->then->features[j].cfg->bucketize) continue;
        if (declared || is_new || !schema_other_source(c->now, feature, c->then, j)) return true;
    }
    return !known; /* a table that no feature of the checkpoint read holds imported rows, which are accepted */
}

/* Whether the embedding rows that the table `t` would load from the checkpoint are still valid for a feature that
 * reads `t` now. `declared` says that the user has named the checkpoint's table in hot_start.rename. */
static bool rows_apply(const struct planning *pl, const struct hot_target *t, size_t feature, bool declared)
{
    const struct hot_changes *c = pl->changes;
    const struct hot_feature *f = &c->features[feature];
    const char *source = model_tables_source(t->source + strlen("table/"));
    bool read_it_before = f->old != SIZE_MAX && reads(c->then, f->old, source);
    if (!read_it_before || f->other_ids) return has_ids_of(c, feature, source, declared);
    /* If only the feature's pooling has changed (other_input), its embedding rows stay valid, and only the weights
     * that read it are reinitialised. But a table with one linear weight per id and task holds exactly such weights,
     * so it is reinitialised too. */
    return !f->other_input || !hot_is_by_task(&pl->now, t->name);
}

static bool is_renamed(const struct planning *pl, const char *name)
{
    for (size_t i = 0; i < pl->h->rename.n; i++)
        if (!strcmp(pl->h->rename.key[i], name)) return true;
    return false;
}

/* Whether the checkpoint's table at this place has the ids of a feature that now reads `table`. */
static bool suits_a_reader(const struct planning *pl, const char *table, size_t place)
{
    const char *source = model_tables_source(pl->then.names[place] + strlen("table/"));
    for (size_t i = name_index_find(&pl->first_reader, table); i != SIZE_MAX; i = pl->next_reader[i]) {
        const size_t old = pl->changes->features[i].old;
        if ((old != SIZE_MAX && reads(pl->changes->then, old, source)) || has_ids_of(pl->changes, i, source, false))
            return true;
    }
    return false;
}

size_t hot_table_source(struct planning *pl, const struct hot_target *t, size_t by_name)
{
    const struct hot_changes *c = pl->changes;
    const char *table = model_tables_source(t->name + strlen("table/"));
    if (!c || is_renamed(pl, t->name) || (by_name != SIZE_MAX && suits_a_reader(pl, table, by_name))) return by_name;
    const char *stem = hot_old_name(pl, t->name); /* a renamed task's own embeddings have another prefix */
    if (strncmp(stem, "table/", strlen("table/")) != 0) return by_name;
    const int n_stem = (int)(model_tables_source(stem + strlen("table/")) - stem);
    for (size_t i = name_index_find(&pl->first_reader, table); i != SIZE_MAX; i = pl->next_reader[i]) {
        const struct hot_feature *f = &c->features[i];
        if (f->old == SIZE_MAX || f->other_ids || c->then->features[f->old].kind != FEATURE_ID) continue;
        const size_t old = c->then->features[f->old].table;
        const struct table_cfg *now = c->now->tables[c->now->features[i].table];
        const size_t old_dim = c->then->tables[old]->dim;
        const bool fits =
            now->dim == old_dim || hot_resize_of(pl) == (now->dim > old_dim ? HOT_RESIZE_PAD : HOT_RESIZE_CUT);
        if (now->vectors.text || !fits || c->now->features[i].cfg->key != c->then->features[f->old].cfg->key) continue;
        const size_t at = hot_side_find(&pl->then, hot_text(pl, "%.*s%s", n_stem, stem, c->then->table_names[old]));
        if (at != SIZE_MAX) return at;
    }
    return by_name;
}

/* Whether the embedding rows determine the logit with no dense weights in between. That is so in a factorization
 * machine with one task, whose logit sums the dot products of pairs of rows. */
static bool rows_are_output(const struct planning *pl)
{
    const struct hot_graph *g = &pl->now.graph;
    const struct block *fm = graph_first(g->graph, &block_fm);
    return g->graph->n_tasks == 1 && fm && g->blocks[fm->index].output_of == 0;
}

/* Restarts a table or tensor that belongs to one task alone if that task's setting own_dim has changed, and returns
 * whether it did. Another own_dim gives the task other layers, so the old weights cannot be padded or cut to fit. */
static bool restart_other_own_dim(struct planning *pl, struct hot_target *t)
{
    if (!hot_is_own(t->name)) return false;
    const size_t old = hot_task_of(pl->then.settings, t->source);
    const struct task_cfg *now = &pl->now.settings->tasks[t->task];
    if (old == SIZE_MAX || pl->then.settings->tasks[old].own_dim == now->own_dim) return false;
    hot_restart(pl, t, "`own_dim` changed");
    return true;
}

/* A table is loaded if its rows still apply to at least one feature that reads it. */
void hot_change_table(struct planning *pl, struct hot_target *t)
{
    const struct hot_changes *c = pl->changes;
    if (!c || restart_other_own_dim(pl, t)) return;
    const char *table = model_tables_source(t->name + strlen("table/"));
    bool declared = is_renamed(pl, t->name), applies = false;
    if (hot_is_own(t->name)) declared |= is_renamed(pl, hot_text(pl, "table/%s", table));
    for (size_t i = name_index_find(&pl->first_reader, table); i != SIZE_MAX; i = pl->next_reader[i]) {
        bool own = rows_apply(pl, t, i, declared);
        /* Reports the feature's change, unless this table is unaffected by it. That is so if the feature's embedding
         * rows are still loaded, and only the dense weights that read it are reinitialised. */
        if (!own || !c->features[i].other_input) note_feature(pl, &c->features[i]);
        applies |= own;
    }
    if (!applies)
        hot_restart(pl, t, "its ids have another meaning in the checkpoint");
    else if ((hot_is_own(t->name) && hot_change_column(pl, t->task)) ||
             (rows_are_output(pl) && hot_change_column(pl, 0)))
        hot_restart(pl, t, "its task has changed");
}

bool hot_change_column(struct planning *pl, size_t task)
{
    if (!pl->changes || !pl->changes->tasks[task].other_output) return false;
    note_task(pl, task);
    return true;
}

/* ---- tensors of features ---- */

static void change_feature(struct planning *pl, struct hot_target *t, struct text name, bool is_column)
{
    const struct hot_feature *f = hot_changes_feature(pl->changes, name);
    if (!f || t->action != HOT_LOADED) return;
    note_feature(pl, f);
    if (f->other_input)
        hot_restart(pl, t, "its feature has changed");
    else if (is_column)
        t->outputs = f->inputs;
    else
        t->inputs = f->inputs;
}

/* Reinitialises a dense tensor, or remaps its rows or columns, if these belong to a feature that has changed. Some
 * tensors record which features those are. For the others, the end of the name tells, with F and G for features: the
 * rows of w/F, w/F/G and v/F belong to F. In cross layers, the columns of w/G/F, u/F and b/F belong to F. */
static void change_features(struct planning *pl, struct hot_target *t)
{
    const struct model_axis *rows = &t->tensor->of_rows, *cols = &t->tensor->of_cols;
    if (rows->feature) change_feature(pl, t, raw_text_of(rows->feature), false);
    if (cols->feature && cols->field) change_feature(pl, t, raw_text_of(cols->feature), true);
    if (rows->field || cols->field) return;
    struct hot_part p[HOT_FEATURES];
    size_t n = hot_features(t->name, pl->now.features, p);
    for (size_t i = 0; i < n; i++) {
        const char *kind = p[0].at - 3;
        bool is_column = i == 1 || !strncmp(kind, "/u/", 3) || !strncmp(kind, "/b/", 3);
        change_feature(pl, t, (struct text){p[i].at, p[i].n}, is_column);
    }
}

/* ---- tensors of tasks ---- */

static bool is_of(const struct hot_target *t, const struct block_kind *kind)
{
    return t->block && t->block->kind == kind;
}

/* The task that a tensor belongs to or computes the logit of, or SIZE_MAX. */
static size_t served_task(const struct planning *pl, const struct hot_target *t)
{
    if (t->task != SIZE_MAX || !t->block || (t->block->kind->flags & BLOCK_ALL_TASKS)) return t->task;
    return pl->now.graph.blocks[t->block->index].output_of;
}

/* Whether a task's tensor computes its output directly. All tensors outside the graph of blocks do. */
static bool is_output(const struct planning *pl, const struct hot_target *t)
{
    if (!t->block) return true;
    return pl->now.graph.blocks[t->block->index].output_of != BLOCK_NONE && hot_is_last_layer(&pl->now, t->name);
}

/* Adapts one of a task's tensors to a change of that task, such as another label. An output layer that is
 * reinitialised gets weights of 0, so the task starts by predicting its base rate, whatever the loaded layers below
 * it compute. */
static void change_task(struct planning *pl, struct hot_target *t, size_t task)
{
    const struct hot_task *k = &pl->changes->tasks[task];
    if (!k->note.reason) return;
    bool output = is_output(pl, t), is_tower = t->block && hot_graph_is_tower(&pl->now.graph, t->block);
    /* A change of the label's unit touches the task's whole tower, and any other change only its output layer. */
    bool is_touched = output || (k->other_units && is_tower);
    if (!is_touched) return;
    note_task(pl, task);
    if (k->other_output) {
        hot_restart(pl, t, "its task has changed");
        t->zero = output && t->tensor->decay && is_tower;
        bool weighs_products = is_of(t, &block_fm) || (output && is_tower && graph_starts_as_sum(t->block));
        t->zero |= weighs_products && !hot_is_bias(t->name);
    } else if (t->tensor->init == TENSOR_CONSTANT && hot_is_bias(t->name)) {
        /* If the logit is a sum of several terms with biases, only one bias is shifted, or the shifts would add up. */
        if (t->block ? t->block->base_task == task : !hot_is_own(t->name)) t->shift = k->bias_shift;
    }
}

/* Whether the labels of all old tasks have changed their units. Shared layers that served only such labels have
 * outputs on the scale of the old units. */
static bool all_tasks_have_other_units(const struct planning *pl)
{
    bool any = false;
    for (size_t k = 0; k < pl->now.settings->n_tasks; k++) {
        if (!pl->changes->tasks[k].other_units && !pl->p->new_task[k]) return false;
        any |= pl->changes->tasks[k].other_units;
    }
    return any;
}

static bool had_shared_layers(const struct planning *pl)
{
    const struct graph *g = pl->then.graph.graph;
    for (size_t i = g->n_features; i < g->n_blocks; i++)
        if (pl->then.blocks[i].has_tensors && g->blocks[i]->task == BLOCK_NONE) return true;
    return false;
}

/* Reinitialises a tensor because the old model had a task with very large labels. The outputs of the shared layers
 * have grown to the size of those labels. They would push the units of the other tasks' towers into the inactive
 * range, from which these never recover. */
static void restart_dominated(struct planning *pl, struct hot_target *t)
{
    for (size_t i = 0; i < pl->h->include.n; i++)
        if (hot_fits(pl->h->include.v[i], t->name, pl->now.settings, pl->now.features)) return;
    const char *reason = hot_text(pl,
                                  "it was fitted to the large labels of task %s; "
                                  "to load it anyway, set hot_start.include=[\"*\"]",
                                  pl->changes->dominant_task);
    hot_note_once(pl, (struct hot_note){"dense network", "restarted", reason, true});
    hot_restart(pl, t, "it was fitted to large labels");
    t->zero = false;
}

/* Adapts all dense tensors to the features and tasks whose meaning has changed. If every feature has changed or was
 * constant, the layers are reinitialised: they have learnt nothing of use, and their units may be inactive for every
 * example. */
void hot_change_tensors(struct planning *pl)
{
    if (!pl->changes) return;
    const bool was_dominated = pl->changes->dominant_task && had_shared_layers(pl);
    const char *why_all_restart = NULL;
    if (!pl->changes->informative)
        why_all_restart = "every feature has changed or was constant";
    else if (all_tasks_have_other_units(pl))
        why_all_restart = "every task has changed";
    for (size_t i = 0; i < pl->p->n_tensors; i++) {
        struct hot_target *t = &pl->p->targets[pl->p->n_tables + i];
        if (t->action != HOT_LOADED || restart_other_own_dim(pl, t)) continue;
        change_features(pl, t);
        if (t->action == HOT_LOADED) hot_follow_fields(pl, t);
        if (served_task(pl, t) != SIZE_MAX) change_task(pl, t, served_task(pl, t));
        if (is_of(t, &block_fm) && t->tensor->of_rows.field && rows_are_output(pl) && hot_change_column(pl, 0))
            hot_restart(pl, t, "its task has changed");
        if (was_dominated && !why_all_restart) restart_dominated(pl, t);
        if (!why_all_restart) continue;
        hot_restart(pl, t, why_all_restart);
        t->zero = false;
    }
}

/* ---- notes ---- */

/* Builds, for each embedding table, a linked list of the features that read it, in pl->first_reader and
 * pl->next_reader. */
static enum status link_readers(struct planning *pl)
{
    const struct schema *s = pl->changes->now;
    pl->next_reader = arena_take(pl->p->arena, s->n_features + 1, sizeof *pl->next_reader);
    if (!pl->next_reader) return hot_no_memory(pl);
    for (size_t i = 0; i < s->n_features; i++) {
        if (s->features[i].kind != FEATURE_ID) continue;
        const char *table = s->table_names[s->features[i].table];
        TRY(name_index_add(&pl->first_reader, table, i, pl->err));
        size_t first = name_index_find(&pl->first_reader, table);
        pl->next_reader[i] = first == i ? SIZE_MAX : pl->next_reader[first];
        if (first != i) pl->next_reader[first] = i;
    }
    return ST_OK;
}

enum { MOST_SINGLE_NOTES = 23 }; /* the most distinct notes that hot_note_once() adds to a hot start's report */

enum status hot_begin_changes(struct planning *pl)
{
    size_t n = pl->changes ? pl->changes->now->n_features + pl->now.settings->n_tasks : 0;
    size_t n_blocks = pl->changes ? pl->now.graph.graph->n_blocks : 0;
    pl->most_notes = n + 2 * pl->now.settings->n_tasks + n_blocks + 1 + MOST_SINGLE_NOTES;
    pl->noted = arena_take(pl->p->arena, n + 1, sizeof *pl->noted);
    pl->p->notes = arena_take(pl->p->arena, pl->most_notes, sizeof *pl->p->notes);
    if (!pl->noted || !pl->p->notes) return hot_no_memory(pl);
    return pl->changes ? link_readers(pl) : ST_OK;
}

void hot_note_once(struct planning *pl, struct hot_note note)
{
    struct hot_plan *p = pl->p;
    for (size_t i = p->n_notes; i-- > 0;)
        if (!strcmp(p->notes[i].name, note.name) && !strcmp(p->notes[i].action, note.action)) return;
    assert(p->n_notes < pl->most_notes);
    p->notes[p->n_notes++] = note;
}

static void note_lost_own_dim(struct planning *pl, size_t task)
{
    const struct task_cfg *now = &pl->now.settings->tasks[task];
    const size_t old = pl->changes->tasks[task].old;
    const size_t was = old == SIZE_MAX ? 0 : pl->then.settings->tasks[old].own_dim;
    if (was == 0 || was == now->own_dim || pl->h->mode == HOT_COLD) return;
    pl->p->notes[pl->p->n_notes++] = (struct hot_note){
        hot_text(pl, MODEL_OWN_PREFIX "%s", now->name), now->own_dim ? "restarted" : "skipped",
        hot_text(pl, "`own_dim` was %zu, and the task loses what those embeddings learnt", was), true};
}

void hot_list_notes(struct planning *pl)
{
    const struct hot_changes *c = pl->changes;
    struct hot_plan *p = pl->p;
    if (!c) return;
    size_t n = c->now->n_features;
    for (size_t k = 0; k < p->settings->n_tasks; k++) note_lost_own_dim(pl, k);
    bool has_ids = c->now->n_ids + c->now->n_one_hot > 0;
    if (c->reading.reason && has_ids) p->notes[p->n_notes++] = c->reading;
    for (size_t i = 0; i < n + p->settings->n_tasks; i++) {
        const struct hot_note *note = i < n ? &c->features[i].note : &c->tasks[i - n].note;
        if (pl->noted[i] && note->reason) p->notes[p->n_notes++] = *note;
    }
}
