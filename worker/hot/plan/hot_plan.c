#include "worker/hot/plan/hot_plan.h"

#include <math.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "common/config/check/hot_words.h"
#include "common/config/shape.h"
#include "common/store/ckpt/ckpt_copies.h"
#include "common/store/ckpt/ckpt_imported.h"
#include "model/assemble/tables.h"
#include "worker/hot/plan/hot_plan_impl.h"
#include "worker/hot/plan/rates.h"
#include "worker/state/train_state.h"

const char *hot_action_name(enum hot_action a)
{
    static const char *const names[] = {"loaded", "initialised", "skipped"};
    return names[a];
}

/* ---- the two sides ---- */

static size_t members_of(const struct hot_side *side)
{
    return side->settings->model.members > 1 ? side->settings->model.members : 1;
}

/* One node computes all blocks of a kind over all tasks, and a tensor's name tells whose it is. */
static const struct block *block_of(const struct hot_side *side, const struct model_tensor *m)
{
    const struct block *b = m ? hot_graph_find(&side->graph, m->block) : NULL;
    if (!b || !(b->kind->flags & BLOCK_ALL_TASKS)) return b;
    size_t task = hot_task_of(side->settings, m->name);
    return task == SIZE_MAX ? b : b->siblings[task];
}

/* Gives a side whose names are indexed its model. Without a graph, it has none. */
static enum status add_model(struct planning *pl, struct hot_side *side, const struct graph *g,
                             const struct model_tensor *tensors, size_t n)
{
    struct arena *a = pl->p->arena;
    side->tensors = (const struct model_tensor **)arena_take(a, side->n + 1, sizeof *side->tensors);
    side->blocks = arena_take(a, g ? g->n_blocks : 1, sizeof *side->blocks);
    if (!side->tensors || !side->blocks) return hot_no_memory(pl);
    if (!g) return ST_OK;
    TRY(hot_graph_make(a, g, &side->graph, pl->err));
    for (const struct model_tensor *m = tensors; m < tensors + n; m++) {
        size_t at = hot_side_find(side, m->name);
        const struct block *b = block_of(side, m);
        if (at != SIZE_MAX) side->tensors[at] = m;
        if (!b) continue;
        side->blocks[b->index].has_tensors = true;
        side->blocks[b->index].has_fields |= m->of_rows.field || m->of_cols.field;
    }
    for (size_t i = 0; i < g->n_features; i++)
        if (g->features[i].table && (g->uses[i] & USE_OWN_WEIGHTS))
            TRY(name_index_add(&side->by_task, g->features[i].table, i, pl->err));
    return ST_OK;
}

static enum status list_now(struct planning *pl, const struct hot_model *m)
{
    struct hot_plan *p = pl->p;
    struct hot_side *side = &pl->now;
    *side = (struct hot_side){.names = arena_take(p->arena, m->n_tables + m->n_tensors + 1, sizeof *side->names),
                              .n_tables = m->n_tables,
                              .settings = p->settings,
                              .features = &p->features};
    if (!side->names) return hot_no_memory(pl);
    for (size_t i = 0; i < m->n_tables; i++) {
        struct hot_target *t = &p->targets[p->n++];
        *t = (struct hot_target){
            .name = arena_printf(p->arena, "table/%s", m->tables[i]), .is_table = true, .cols = m->dims[i]};
    }
    for (size_t i = 0; i < m->n_tensors; i++)
        p->targets[p->n++] =
            (struct hot_target){.name = m->tensors[i].name, .rows = m->tensors[i].rows, .cols = m->tensors[i].cols};
    for (; side->n < p->n; side->n++) {
        struct hot_target *t = &p->targets[side->n];
        if (!t->name) return hot_no_memory(pl);
        t->action = HOT_INITIALISED;
        t->task = hot_task_of(p->settings, t->name);
        t->shrink = t->padding = 1;
        t->members = t->source_members = 1;
        side->names[side->n] = t->name;
    }
    p->n_tables = m->n_tables;
    p->n_tensors = m->n_tensors;
    TRY(hot_side_index(pl, side));
    TRY(add_model(pl, side, m->graph, m->tensors, m->n_tensors));
    for (size_t i = 0; i < m->n_tensors; i++) {
        struct hot_target *t = &p->targets[p->n_tables + i];
        t->tensor = &m->tensors[i];
        t->block = block_of(side, t->tensor);
        if (t->block && !(t->block->kind->flags & BLOCK_ALL_TASKS)) t->task = t->block->task;
    }
    return ST_OK;
}

/* The checkpoint's other tables hold waiting ids or copies of rows. */
static bool is_of_model(const struct planning *pl, size_t table)
{
    return ckpt_table(pl->ckpt, table)->dim && !ckpt_holds_copies(pl->ckpt, table);
}

static enum status list_then(struct planning *pl)
{
    struct arena *a = pl->p->arena;
    struct hot_side *side = &pl->then;
    size_t tables = ckpt_n_tables(pl->ckpt), n = tables + ckpt_n_tensors(pl->ckpt);
    *side = (struct hot_side){.names = arena_take(a, n + 1, sizeof *side->names),
                              .n = n,
                              .n_tables = tables,
                              .settings = pl->p->then,
                              .features = &pl->old_features};
    pl->taken = arena_take(a, n + 1, sizeof *pl->taken);
    if (!side->names || !pl->taken) return hot_no_memory(pl);
    for (size_t i = 0; i < n; i++) {
        const struct ckpt_table *t = i < tables ? ckpt_table(pl->ckpt, i) : NULL;
        side->names[i] = t ? arena_printf(a, "%s/%s", is_of_model(pl, i) ? "table" : "auxiliary", t->name)
                           : ckpt_tensor_shape(pl->ckpt, i - tables).name;
        if (!side->names[i]) return hot_no_memory(pl);
    }
    TRY(hot_side_index(pl, side));
    if (!pl->changes) return add_model(pl, side, NULL, NULL, 0);
    const struct model_tensor *tensors = model_tensors(pl->changes->old_model, &n);
    return add_model(pl, side, model_graph(pl->changes->old_model), tensors, n);
}

static enum status read_settings(struct planning *pl)
{
    enum status st = settings_parse(ckpt_meta(pl->ckpt)->config, pl->p->path, NULL, 0, &pl->p->then, pl->err);
    if (st == ST_OK || st == ST_NOMEM) return st;
    return error_wrap(pl->err, ST_MISMATCH, "hot_start.from");
}

/* ---- what each target takes ---- */

static const char *excluded_by(const struct planning *pl, const char *name)
{
    const struct list_cfg *patterns = &pl->h->exclude;
    for (size_t i = 0; i < patterns->n; i++)
        if (hot_fits(patterns->v[i], name, pl->now.settings, pl->now.features)) return patterns->v[i];
    return NULL;
}

/* The embeddings have been trained for these few weights, so their products are mostly noise with any others.
 * Tables are planned before tensors. */
static bool weighs_loaded_products(const struct planning *pl, const struct hot_target *t)
{
    if (!t->source || !t->block || !graph_starts_as_sum(t->block) || hot_is_pretrained(pl->p)) return false;
    for (const struct hot_target *u = pl->p->targets; u < pl->p->targets + pl->p->n_tables; u++)
        if (u->source && u->action != HOT_LOADED) return false;
    return hot_has_interactions(pl->p->settings) && hot_has_interactions(pl->p->then);
}

/* The mode, then include, then exclude; *reason when it is not loaded. */
static bool is_wanted(struct planning *pl, const char *name, bool is_sparse, const char **reason)
{
    const struct hot_start_cfg *h = pl->h;
    bool wanted = h->mode >= (is_sparse ? HOT_SPARSE : HOT_SPARSE_SHARED);
    *reason = wanted ? NULL : arena_printf(pl->p->arena, "mode %s", hot_words_of(pl->p->settings));
    for (size_t i = 0; i < h->include.n; i++)
        wanted |= hot_fits(h->include.v[i], name, pl->now.settings, pl->now.features);
    const char *pattern = excluded_by(pl, name);
    if (pattern) *reason = arena_printf(pl->p->arena, "excluded by '%s'", pattern);
    return wanted && !pattern;
}

static void set_source(struct planning *pl, struct hot_target *t, size_t at)
{
    pl->taken[at] = true;
    t->source = pl->then.names[at];
    if (t->is_table) {
        t->place = at;
        t->source_rows = (size_t)ckpt_table_rows(pl->ckpt, at);
        t->source_cols = ckpt_table(pl->ckpt, at)->dim;
        return;
    }
    t->place = at - pl->then.n_tables;
    struct named_array a = ckpt_tensor_shape(pl->ckpt, t->place);
    t->source_rows = a.rows;
    t->source_cols = a.cols;
}

static enum status find_source(struct planning *pl, struct hot_target *t)
{
    size_t by, by2;
    const char *name = hot_renamed(pl->p->arena, &pl->h->rename, t->name, pl->now.features, &by, &by2);
    if (!name) return hot_no_memory(pl);
    size_t at = (t->is_table ? hot_table_source : hot_field_source)(pl, t, hot_side_find(&pl->then, name));
    if (at != SIZE_MAX && (at < pl->then.n_tables) == t->is_table) set_source(pl, t, at);
    return ST_OK;
}

/* A task is new when nothing of it has a source. */
static void find_new_tasks(struct planning *pl)
{
    struct hot_plan *p = pl->p;
    for (size_t k = 0; k < p->settings->n_tasks; k++) {
        bool any = false, found = false;
        for (size_t i = p->n_tables; i < p->n_tables + p->n_tensors; i++) {
            if (p->targets[i].task != k) continue;
            any = true;
            found |= p->targets[i].source != NULL;
        }
        p->new_task[k] = any && !found;
    }
}

static void choose_perturb(struct planning *pl, struct hot_target *t)
{
    for (size_t i = 0; i < pl->h->n_perturb; i++) {
        const struct perturb_cfg *p = &pl->h->perturb[i];
        if (!hot_fits(p->name, t->name, pl->now.settings, pl->now.features)) continue;
        t->shrink = p->shrink;
        t->noise = p->noise;
    }
}

static enum status other_dim_of_vectors(struct planning *pl, const struct hot_target *t, size_t dim, size_t old)
{
    error_set(pl->err, ST_MISMATCH, "hot_start: %s: dim is %zu, but its imported vectors have dim %zu", t->name, dim,
              old);
    return error_hint(pl->err, ST_MISMATCH,
                      "remove the table's own dim, so that the vectors give it, or set "
                      "hot_start.resize=%s",
                      dim < old ? "cut" : "pad");
}

static enum status other_shape(struct planning *pl, const struct hot_target *t)
{
    size_t dim = t->cols / t->members, old = t->source_cols / t->source_members;
    if (t->members != t->source_members)
        error_set(pl->err, ST_MISMATCH,
                  "hot_start: %s: model.members is %zu with dim %zu, but the checkpoint has %zu "
                  "members with dim %zu",
                  t->name, t->members, dim, t->source_members, old);
    else if (t->is_table && hot_is_imported(pl->ckpt))
        return other_dim_of_vectors(pl, t, dim, old);
    else if (t->is_table)
        error_set(pl->err, ST_MISMATCH, "hot_start: %s: dim is %zu, but the checkpoint has dim %zu", t->name, dim, old);
    else
        error_set(pl->err, ST_MISMATCH, "hot_start: %s: shape is [%zu, %zu], but the checkpoint has shape [%zu, %zu]",
                  t->name, t->rows, t->cols, t->source_rows, t->source_cols);
    return error_hint(
        pl->err, ST_MISMATCH,
        "set hot_start.resize=pad to enlarge it or hot_start.resize=cut to shrink it, or list it in hot_start.exclude");
}

/* Rows and columns that follow names or levels are of no number. */
static enum status check_shape(struct planning *pl, struct hot_target *t)
{
    size_t old_cols = t->source_cols / t->source_members;
    size_t cols = t->columns || t->outputs ? old_cols : t->cols / t->members;
    size_t rows = t->is_table ? t->members : t->rows; /* a table's row is [members, dim] */
    size_t old_rows = t->is_table ? t->source_members : t->inputs ? rows : t->source_rows;
    bool rows_less = rows < old_rows, cols_less = cols < old_cols;
    bool rows_more = rows > old_rows, cols_more = cols > old_cols;
    if (!rows_less && !cols_less && !rows_more && !cols_more) return ST_OK;
    const enum hot_resize resize = hot_resize_of(pl);
    bool fits = resize == HOT_RESIZE_PAD   ? !rows_less && !cols_less
                : resize == HOT_RESIZE_CUT ? !rows_more && !cols_more
                                           : false;
    if (!fits && pl->is_trial) {
        t->action = HOT_SKIPPED;
        return ST_OK;
    }
    if (!fits) return other_shape(pl, t);
    t->resized = true;
    t->reason = resize == HOT_RESIZE_PAD ? "padded" : "cut";
    return ST_OK;
}

/* Rows that were imported without a model are those of all members when they are as wide. */
static void count_members(const struct planning *pl, struct hot_target *t)
{
    bool of_all = hot_is_imported(pl->ckpt) && t->source_cols == t->cols;
    size_t old = members_of(of_all ? &pl->now : &pl->then);
    t->members = members_of(&pl->now);
    t->source_members = t->source_cols % old ? 1 : old;
}

/* An imported vector as wide as one member is loaded into each of them. */
static bool serves_each_member(const struct planning *pl, const struct hot_target *t)
{
    const struct ckpt_table *saved = ckpt_table(pl->ckpt, t->place);
    bool is_imported = hot_is_imported(pl->ckpt) || ckpt_table_is_imported(pl->ckpt, saved->name);
    return is_imported && !saved->n_slots && !t->columns && t->source_cols * t->members == t->cols;
}

/* The side table gives the rows anyway. The old ones bring their mean, and show a change of the
 * encoder, so they are loaded as they are or not at all. */
static void plan_vectors(const struct planning *pl, struct hot_target *t)
{
    const struct table_cfg now = model_tables_cfg(pl->p->settings, t->name + strlen("table/"));
    const struct table_cfg then = model_tables_cfg(pl->then.settings, t->source + strlen("table/"));
    if (hot_other_vectors(&now, &then) || t->source_cols != t->cols) return;
    t->action = HOT_LOADED;
    t->reason = "updated from its side table";
}

static enum status plan_table(struct planning *pl, struct hot_target *t)
{
    const char *reason;
    bool wanted = is_wanted(pl, t->name, true, &reason);
    t->reason = wanted ? "not in the checkpoint" : reason;
    if (wanted && t->task != SIZE_MAX && pl->p->new_task[t->task]) t->reason = "new task";
    if (model_tables_cfg(pl->p->settings, t->name + strlen("table/")).vectors.text) {
        t->holds_vectors = true;
        t->reason = "read from its side table";
        if (wanted && t->source) plan_vectors(pl, t);
        return ST_OK;
    }
    if (!wanted || !t->source) return ST_OK;
    /* Rows that were imported without a model can serve a linear block, too. */
    bool is_linear = name_index_find(&pl->now.by_task, t->name + strlen("table/")) != SIZE_MAX;
    bool is_open = !pl->changes && is_linear;
    if (!is_open && hot_is_by_task(&pl->now, t->name) != hot_is_by_task(&pl->then, t->source)) {
        t->reason = "a wide (linear) table in one model, but embeddings in the other";
        return ST_OK;
    }
    /* A dump has its model's wide tables too, with a weight for each of that model's tasks. */
    const bool is_wide = !strncmp(t->name, "table/wide/", strlen("table/wide/"));
    if (is_wide && hot_is_imported(pl->ckpt) && t->source_cols != t->cols &&
        t->source_cols * members_of(&pl->now) != t->cols) {
        t->reason = "its imported weights are for another number of tasks";
        return ST_OK;
    }
    t->reason = "";
    t->action = HOT_LOADED;
    /* A table without state (imported, or of sgd) has none to keep. */
    t->keep_state = pl->h->state_sparse == HOT_KEEP && ckpt_table(pl->ckpt, t->place)->n_slots;
    hot_change_table(pl, t);
    if (t->action != HOT_LOADED) return ST_OK;
    choose_perturb(pl, t);
    count_members(pl, t);
    TRY(hot_task_columns(pl, t));
    if (serves_each_member(pl, t))
        t->source_members = 1;
    else
        TRY(check_shape(pl, t));
    return hot_check_table(pl, t);
}

/* Gates of new tasks start even, or as a copy. */
static enum status plan_new_gate(struct planning *pl, struct hot_target *t)
{
    if (!strcmp(pl->h->new_task.gate, "uniform")) {
        t->zero = true;
        t->reason = "new task: uniform gate";
        return ST_OK;
    }
    const char *copy = hot_gate_copied(pl, t->name);
    if (!copy) return ST_NOMEM;
    size_t at = hot_side_find(&pl->then, copy);
    if (at == SIZE_MAX && hot_is_bias(t->name)) return hot_no_gate(pl, t, copy);
    if (at == SIZE_MAX) return ST_OK; /* of a new feature */
    set_source(pl, t, at);
    t->action = HOT_LOADED;
    t->reason = "copied for the new task";
    return ST_OK;
}

static enum status plan_tensor(struct planning *pl, struct hot_target *t)
{
    const char *reason;
    bool is_new = t->task != SIZE_MAX && pl->p->new_task[t->task];
    bool wanted = is_wanted(pl, t->name, weighs_loaded_products(pl, t), &reason);
    t->reason = !wanted ? reason : is_new ? "new task" : "not in the checkpoint";
    if (!wanted) return ST_OK;
    if (!t->source && hot_member_of(t->name) >= members_of(&pl->then)) {
        t->reason = "new member";
        return ST_OK;
    }
    if (!t->source) return is_new && hot_is_gate(t) ? plan_new_gate(pl, t) : ST_OK;
    t->reason = "";
    t->action = HOT_LOADED;
    t->keep_state = pl->h->state_dense == HOT_KEEP;
    choose_perturb(pl, t);
    return ST_OK;
}

/* After all experts: shapes, and the columns of gates. */
static enum status plan_shape(struct planning *pl, struct hot_target *t)
{
    bool gate = false;
    if (t->action != HOT_LOADED) return ST_OK;
    TRY(hot_gate_columns(pl, t, &gate));
    if (t->action == HOT_LOADED) TRY(check_shape(pl, t));
    if (!gate) return ST_OK;
    size_t closed = 0;
    for (size_t j = 0; j < t->cols; j++) closed += t->columns[j] == HOT_CLOSED;
    if (closed && t->action == HOT_LOADED) t->reason = "new experts start with a gate weight of zero";
    return ST_OK;
}

static bool is_loaded(const struct planning *pl, const char *name)
{
    size_t i = hot_side_find(&pl->now, name);
    return i != SIZE_MAX && pl->p->targets[i].action == HOT_LOADED;
}

/* The embedding table of the feature that a tensor's rows stand for, or NULL. */
static const char *table_of_rows(const struct planning *pl, const struct hot_target *t)
{
    const struct graph *g = pl->now.graph.graph;
    const char *feature = t->tensor->of_rows.feature;
    for (size_t i = 0; feature && i < g->n_features; i++)
        if (strcmp(g->features[i].name, feature) == 0) return g->features[i].table;
    return NULL;
}

/* A task's own table starts at zero. With weights of zero too, neither would ever get a gradient. */
static bool reads_empty_own_table(struct planning *pl, const struct hot_target *t)
{
    if (!hot_is_own(t->name)) return false;
    const char *task = pl->now.settings->tasks[t->task].name;
    return !is_loaded(pl, hot_text(pl, "table/" MODEL_OWN_PREFIX "%s/%s", task, table_of_rows(pl, t)));
}

/* A restarted table whose embeddings begin near zero would learn slowly through weights of zero. Unlike with an added
 * feature, there are no old scores for such weights to preserve. Larger embeddings give these weights a gradient, and
 * would add noise to the loaded layer through random ones. */
static bool reads_table_restarted_near_zero(struct planning *pl, const struct hot_target *t)
{
    const char *table = table_of_rows(pl, t);
    size_t i = table ? hot_side_find(&pl->now, hot_text(pl, "table/%s", table)) : SIZE_MAX;
    if (i == SIZE_MAX || !pl->p->targets[i].restarted || pl->p->targets[i].holds_vectors) return false;
    const struct init_cfg init = model_tables_cfg(pl->now.settings, table).init;
    return init.kind == INIT_ZERO || fabs(init.scale) < 0.1;
}

/* A new feature's weights into what is loaded: zeros leave it as it was. The names of what
 * they go into are those of biases: P/w/NEW into P/b, P/w/NEW/OLD into P/b/OLD, P/v/NEW into
 * all that P/b/... stand for. */
static void plan_new_feature(struct planning *pl, struct hot_target *t)
{
    struct hot_part p[HOT_FEATURES];
    char bias[HOT_NAME];
    if (t->action != HOT_INITIALISED || t->source || t->zero) return;
    size_t n = hot_features(t->name, pl->now.features, p);
    if (!n || p[0].at[-3] != '/') return;          /* vector/F and attention/F feed no layer */
    size_t stem = (size_t)(p[0].at - t->name) - 2; /* before "w/" */
    char kind = t->name[stem];
    snprintf(bias, sizeof bias, "%.*sb%s%s", (int)stem, t->name, n == 2 ? "/" : "", n == 2 ? p[1].at : "");
    bool zero = kind == 'v' ? text_set_find(&pl->loaded, (struct text){t->name, stem + 2}) != SET_NONE
                            : kind == 'w' && is_loaded(pl, bias);
    if (!zero || reads_empty_own_table(pl, t) || reads_table_restarted_near_zero(pl, t)) return;
    t->zero = true;
    if (!t->restarted) t->reason = "new feature: its weights in a loaded layer start at zero";
}

/* Whether the layer of a tensor reads some input with loaded weights. The tensors of a block follow
 * one another. */
static bool has_loaded_input(const struct planning *pl, const struct hot_target *t)
{
    const struct hot_target *first = t, *end = pl->p->targets + pl->p->n;
    while (first > pl->p->targets && first[-1].block == t->block) first--;
    size_t layer = hot_unit(t->name) + strlen("/layer0/");
    for (const struct hot_target *u = first; u < end && u->block == t->block; u++)
        if (u->action == HOT_LOADED && u->tensor->of_rows.field && !strncmp(u->name, t->name, layer)) return true;
    return false;
}

/* A block that a loaded layer reads anew gets weights of zero there, unless the block itself starts
 * at zero: neither would ever get a gradient. */
static void plan_new_input(struct planning *pl, struct hot_target *t)
{
    const struct block *input = hot_graph_find(&pl->now.graph, t->tensor->of_rows.field);
    if (t->action != HOT_INITIALISED || t->source || t->zero || !t->tensor->decay) return;
    if (!has_loaded_input(pl, t)) return;
    bool is_new = input && !hot_graph_find(&pl->then.graph, hot_old_name(pl, input->name));
    if (is_new && graph_starts_at_zero(input)) return;
    t->zero = true;
    if (!t->restarted) t->reason = "new input: its weights in a loaded layer start at zero";
}

/* The task whose logit a tensor computes directly, or BLOCK_NONE. */
static size_t logit_of(const struct planning *pl, const struct hot_target *t)
{
    if (!t->block || !hot_is_last_layer(&pl->now, t->name)) return BLOCK_NONE;
    return pl->now.graph.blocks[t->block->index].output_of;
}

/* A sum that is added to a trained logit would change its scores, unless it starts at zero. */
static void plan_new_term(struct planning *pl, struct hot_target *t)
{
    if (t->action != HOT_INITIALISED || t->zero || !t->block || !graph_starts_as_sum(t->block)) return;
    const size_t task = logit_of(pl, t), member = hot_member_of(t->name);
    if (task == BLOCK_NONE) return;
    for (const struct hot_target *u = pl->p->targets; u < pl->p->targets + pl->p->n && !t->zero; u++)
        t->zero = u->action == HOT_LOADED && logit_of(pl, u) == task && hot_member_of(u->name) == member;
    if (t->zero && !t->source) t->reason = "new term of a loaded logit: it starts at zero";
}

static enum status plan_targets(struct planning *pl)
{
    struct hot_plan *p = pl->p;
    for (size_t i = 0; i < p->n; i++) TRY(find_source(pl, &p->targets[i]));
    find_new_tasks(pl);
    TRY(hot_check_frozen(pl));
    pl->one_key_kind = hot_has_one_key_kind(pl);
    bool dense = false;
    for (size_t i = 0; i < p->n; i++) {
        struct hot_target *t = &p->targets[i];
        TRY(t->is_table ? plan_table(pl, t) : plan_tensor(pl, t));
    }
    hot_change_tensors(pl);
    for (size_t i = p->n_tables; i < p->n; i++) {
        if (p->targets[i].action != HOT_LOADED) continue;
        dense = true;
        if (!hot_add_prefixes(&pl->loaded, p->targets[i].name)) return hot_no_memory(pl);
    }
    for (size_t i = p->n_tables; i < p->n; i++) TRY(plan_shape(pl, &p->targets[i]));
    for (size_t i = p->n_tables; i < p->n && dense; i++) {
        struct hot_target *t = &p->targets[i];
        if (t->tensor->of_rows.field && !t->tensor->of_rows.feature)
            plan_new_input(pl, t);
        else
            plan_new_feature(pl, t);
        plan_new_term(pl, t);
    }
    return ST_OK;
}

/* What is left of the checkpoint. Ids that wait for a row go with their table. */
static void list_skipped(struct planning *pl)
{
    struct hot_plan *p = pl->p;
    for (size_t i = 0; i < pl->then.n; i++) {
        const char *reason;
        bool table = i < pl->then.n_tables;
        if (pl->taken[i] || (table && !is_of_model(pl, i))) continue;
        struct hot_target *t = &p->targets[p->n++];
        *t = (struct hot_target){.name = pl->then.names[i],
                                 .is_table = table,
                                 .block = block_of(&pl->then, pl->then.tensors[i]),
                                 .action = HOT_SKIPPED,
                                 .task = SIZE_MAX,
                                 .members = 1,
                                 .source_members = 1,
                                 .shrink = 1};
        set_source(pl, t, i);
        bool wanted = is_wanted(pl, t->name, t->is_table, &reason);
        t->reason = wanted ? "not in this model" : reason;
        t->is_excluded = excluded_by(pl, t->name) != NULL;
    }
}

/* The target that best explains why nothing is loaded: a table that both models have, or else the first one. */
static const struct hot_target *first_unloaded(const struct hot_plan *p)
{
    for (size_t i = 0; i < p->n_tables; i++)
        if (p->targets[i].source) return &p->targets[i];
    return p->targets;
}

static enum status check_loaded(struct planning *pl)
{
    struct hot_plan *p = pl->p;
    for (size_t i = 0; i < p->n; i++) p->n_loaded += p->targets[i].action == HOT_LOADED;
    if (p->n_loaded || pl->restarted || pl->h->mode == HOT_COLD) return ST_OK;
    const struct hot_target *t = first_unloaded(p);
    error_set(pl->err, ST_MISMATCH, "hot_start: no table or tensor of %s would be loaded (%s: %s)", p->path, t->name,
              t->reason);
    return error_hint(pl->err, ST_MISMATCH, "set hot_start.mode=none to train from scratch; %s",
                      t->is_table ? "hot_start.rename loads a table under another name (docs/spec/hot-start-rules.md)"
                                  : "hot_start.mode=all loads the dense tensors that both models have");
}

/* By hot_start.rows.max_age, and by what the table evicts. */
static enum status find_min_steps(struct planning *pl)
{
    struct train_state state;
    uint64_t age = pl->h->rows.max_age;
    TRY(train_state_read(pl->ckpt, &state, pl->err));
    uint64_t now = state.past.steps + state.step, min = age && now > age ? now - age : 0;
    for (size_t i = 0; i < pl->p->n_tables; i++) {
        struct hot_target *t = &pl->p->targets[i];
        const char *name = t->name + strlen("table/");
        if (t->holds_vectors) continue;
        const struct table_cfg cfg = model_tables_cfg(pl->p->settings, name);
        const size_t days = cfg.evict.unseen_days;
        const uint64_t by_runs = days ? train_state_since(&state, days) : 0;
        /* A followed job evicts by its own clock. */
        const bool expires = !pl->p->settings->follow.enabled && !rates_keep_rows(pl->p, t);
        const uint64_t by_time = expires ? train_state_expired(&state, cfg.evict.unseen) : 0;
        const uint64_t since = by_time > by_runs ? by_time : by_runs;
        t->min_step = since > min ? since : min;
        if (t->action != HOT_LOADED || !since || *t->reason) continue;
        t->reason = arena_printf(pl->p->arena, "except rows unseen for %g days",
                                 since == by_runs ? (double)days : cfg.evict.unseen / 86400);
        if (!t->reason) return hot_no_memory(pl);
    }
    return ST_OK;
}

/* ---- the whole ---- */

static enum status make(struct planning *pl, const struct hot_model *m)
{
    struct hot_plan *p = pl->p;
    size_t n = m->n_tables + m->n_tensors;
    if (pl->ckpt) n += ckpt_n_tables(pl->ckpt) + ckpt_n_tensors(pl->ckpt);
    p->targets = arena_take(p->arena, n + 1, sizeof *p->targets);
    p->new_task = arena_take(p->arena, p->settings->n_tasks + 1, sizeof *p->new_task);
    p->is_learner = arena_take(p->arena, p->settings->n_tasks + 1, sizeof *p->is_learner);
    if (!p->targets || !p->new_task || !p->is_learner) return hot_no_memory(pl);
    TRY(list_now(pl, m));
    if (!pl->ckpt) {
        for (size_t i = 0; i < p->n; i++) p->targets[i].reason = "mode none";
        return hot_check_patterns(pl);
    }
    TRY(read_settings(pl));
    TRY(list_then(pl));
    TRY(hot_begin_changes(pl));
    TRY(hot_drop_spent_renames(pl));
    TRY(hot_check_patterns(pl));
    TRY(plan_targets(pl));
    hot_list_notes(pl);
    hot_note_funnel(pl);
    TRY(hot_fit_states(pl));
    TRY(hot_plan_padding(pl));
    hot_note_repeated(pl);
    hot_note_idle_keys(pl);
    hot_note_sampled(pl);
    hot_drop_spent_wait(pl);
    hot_apply_freeze(pl, &m->freeze);
    TRY(find_min_steps(pl));
    TRY(hot_scale_imported(pl, m->used));
    list_skipped(pl);
    TRY(arena_status(p->arena, "plan of the hot start", pl->err));
    return check_loaded(pl);
}

/* `trial` replaces s->hot_start, unless it is NULL. */
static enum status make_plan(const struct settings *s, const struct hot_start_cfg *trial, const struct hot_model *m,
                             struct ckpt *ckpt, const char *path, struct hot_plan **out, struct error *err)
{
    struct hot_plan *p = mem_zeroed(1, sizeof *p);
    if (!p) return mem_error(err, "plan of the hot start", sizeof *p);
    enum status st = arena_create(&p->arena, err);
    if (st == ST_OK) {
        p->settings = s;
        p->ckpt = ckpt;
        p->only_new = shape_steps(&s->train, s->hot_start.new_task.only_new);
        p->path = arena_strdup(p->arena, path ? path : "");
        struct planning pl = {.p = p,
                              .h = trial ? trial : &s->hot_start,
                              .ckpt = ckpt,
                              .changes = m->changes,
                              .is_trial = trial != NULL,
                              .err = err};
        st = p->path ? make(&pl, m) : hot_no_memory(&pl);
        hot_side_close(&pl.now);
        hot_side_close(&pl.then);
        text_set_close(&pl.old_features);
        text_set_close(&pl.loaded);
        name_index_close(&pl.first_reader);
    }
    if (st == ST_OK)
        *out = p;
    else
        hot_plan_destroy(p);
    return st;
}

/* Adds the first component of a tensor's name to a list such as "bottom, tower". */
static const char *with_stem(struct arena *a, struct text_set *stems, const char *list, const char *name)
{
    enum { MOST_STEMS = 8 };
    name += hot_member(name).n;
    const struct text stem = {name, strcspn(name, "/")};
    if (text_set_find(stems, stem) != SET_NONE) return list;
    uint32_t place = text_set_add(stems, stem);
    if (place >= MOST_STEMS) return place == MOST_STEMS ? arena_printf(a, "%s, ...", list) : list;
    return arena_printf(a, "%s%s%.*s", list, place ? ", " : "", (int)stem.n, name);
}

static const char *what_all_adds(const struct hot_plan *p, const struct hot_plan *all)
{
    struct text_set stems = {0};
    const char *list = "";
    size_t n = 0;
    bool has_misfits = false;
    for (size_t i = p->n_tables; list && i < p->n_tables + p->n_tensors; i++) {
        has_misfits |= all->targets[i].action == HOT_SKIPPED;
        if (all->targets[i].action != HOT_LOADED || p->targets[i].action == HOT_LOADED) continue;
        n++;
        list = with_stem(p->arena, &stems, list, p->targets[i].name);
    }
    text_set_close(&stems);
    if (!n || !list) return NULL;
    return arena_printf(p->arena,
                        "the start 'all' would also load %zu of the %zu dense tensors (%s), "
                        "which now start untrained%s",
                        n, p->n_tensors, list,
                        has_misfits ? "; others have another shape, and would need hot_start.resize "
                                      "or hot_start.exclude"
                                    : "");
}

/* The network of a pretraining is meant to be discarded. If `all` would be refused, there is no advice. */
static void advise(struct hot_plan *p, const struct hot_model *m)
{
    struct hot_start_cfg h = p->settings->hot_start;
    struct hot_plan *all = NULL;
    struct error unused;
    if (h.mode != HOT_SPARSE || !p->ckpt || !m->changes || hot_is_pretrained(p)) return;
    h.mode = HOT_ALL;
    if (make_plan(p->settings, &h, m, p->ckpt, p->path, &all, &unused) == ST_OK) p->advice = what_all_adds(p, all);
    hot_plan_destroy(all);
}

bool hot_adds_task(const struct hot_plan *p)
{
    for (size_t k = 0; k < p->settings->n_tasks; k++)
        if (p->new_task[k]) return true;
    return false;
}

bool hot_is_pretrained(const struct hot_plan *p)
{
    return p->settings->pretrain.given && !p->then->pretrain.given;
}

enum status hot_plan_make(const struct settings *s, const struct hot_model *m, struct ckpt *ckpt, const char *path,
                          struct hot_plan **out, struct error *err)
{
    TRY(make_plan(s, NULL, m, ckpt, path, out, err));
    advise(*out, m);
    return ST_OK;
}

void hot_plan_destroy(struct hot_plan *p)
{
    if (!p) return;
    settings_destroy(p->then);
    text_set_close(&p->features);
    arena_destroy(p->arena);
    mem_free(p);
}
