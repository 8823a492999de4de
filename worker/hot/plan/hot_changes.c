/* Rebuilds the checkpoint's model, and compares each feature with its namesake there. A feature that has another
 * meaning is restarted, and its note in the plan names the setting that changed. The functions other_*() return that
 * setting, or NULL if the meaning is the same. */
#include "worker/hot/plan/hot_changes.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/print/diff.h"
#include "common/config/same_meaning.h"
#include "data/feature/missing_items.h"
#include "data/feature/open_numbers.h"
#include "data/feature/schema_compare.h"
#include "data/feature/schema_plan.h"
#include "data/feature/skew.h"
#include "data/raw/raw.h"
#include "model/assemble/tables.h"
#include "model/assemble/assemble.h"
#include "model/assemble/describe.h"
#include "worker/hot/plan/hot_changes_impl.h"
#include "worker/hot/plan/hot_gradients.h"
#include "worker/hot/plan/hot_names.h"

enum {
    LONGER_LISTS = 2, /* lists whose mean length changes by more than this factor count as changed */
};

static enum status no_memory(struct error *err)
{
    return mem_error(err, "plan of the hot start", 0);
}

static struct text text_of(const char *s)
{
    return (struct text){s, strlen(s)};
}

const char *hot_declared_name(const struct comparing *g, const char *kind, const char *name)
{
    return rename_old_name(&g->settings->hot_start, &g->c->old_settings->hot_start, kind, name);
}

const char *hot_rename_hint(struct comparing *g, const struct hot_note *note)
{
    const char *kind = !strncmp(note->name, "task/", 5) ? "task/" : "feature/";
    return same_meaning_hint(&g->c->arena, &g->c->old_settings->hot_start, kind, note->name + strlen(kind));
}

void hot_say(struct comparing *g, struct hot_note *note, const char *action, bool warns, const char *format, ...)
{
    char text[2 * HOT_NAME];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    note->action = action;
    note->warns = warns;
    note->reason = arena_strdup(&g->c->arena, text);
}

void hot_say_other_source(struct comparing *g, struct hot_note *note, const char *key)
{
    hot_say(g, note, "restarted", true, "`%s` changed; if the values mean the same, %s", key, hot_rename_hint(g, note));
}

/* ---- features ---- */

static bool same_default(const struct feature_cfg *a, const struct feature_cfg *b)
{
    return a->default_mean == b->default_mean && (a->default_mean || a->default_value == b->default_value);
}

/* Returns the changed setting that turns the same raw value into another input than in the checkpoint, or NULL. */
static const char *other_encoding(const struct fit_pair *p, const struct feature_cfg *a, const struct feature_cfg *b)
{
    if (a->kind != b->kind) return "kind";
    if (a->bucketize != b->bucketize) return "bucketize";
    if (a->kind != FEATURE_DENSE && !a->bucketize) return NULL;
    if (!schema_same_missing(a, b)) return "missing";
    if (a->kind == FEATURE_DENSE && !open_numbers_same_transforms(p)) return "transform";
    return same_default(a, b) ? NULL : "default";
}

static const struct named_array *find_state(void *ckpt, const char *name)
{
    return ckpt_find_state(ckpt, name);
}

/* Makes a harmless change of a feature's `default: mean` count as no change, by copying the new setting into `old`,
 * the checkpoint's entry. Two runs of `mtps init` on a growing log may choose that setting differently for a number
 * from a side table. The change is harmless only if the feature was never missing in the checkpoint's sample of
 * training rows, since the default was then never used. */
static void align_mean(struct feature_cfg *old, const struct schema *now, size_t feature, struct ckpt *ckpt)
{
    const struct schema_feature *f = &now->features[feature];
    if (old->default_mean == f->cfg->default_mean) return;
    if (f->width != 1 || now->plan->features[feature].owner < 0) return;
    if (skew_stored_missing(&(struct fit_source){find_state, ckpt}, f->name) == 0)
        old->default_mean = f->cfg->default_mean;
}

static bool same_string(const char *a, const char *b)
{
    return a && b ? !strcmp(a, b) : a == b;
}

/* Returns the name of a changed setting with which a list feature pools its embedding rows into another vector than
 * in the checkpoint, or NULL. */
static const char *other_pooling(const struct comparing *g, const struct fit_pair *p)
{
    const struct hot_changes *c = g->c;
    const struct schema_feature *a = &c->now->features[p->feature];
    const struct schema_feature *b = &c->then->features[p->old_feature];
    if (a->weighted != b->weighted) return "weight_split";
    if (a->multi && b->multi && a->pool != b->pool) return "pool";
    if (a->pool == POOL_ATTENTION && b->pool == POOL_ATTENTION) {
        if (schema_other_source(c->now, a->target, c->then, b->target)) return "pool";
        if (a->cfg->attention.activation != b->cfg->attention.activation) return "pool";
    }
    /* With any pooling but the mean, the pooled vector grows with the list's length. So it counts as changed if a
     * changed setting of the feature has made the lists much longer or shorter than in the checkpoint. */
    double now = fit_mean_per_row(p->now, a->place), old = fit_mean_per_row(p->old, b->place);
    bool similar_length = now <= LONGER_LISTS * old && old <= LONGER_LISTS * now;
    if (a->pool == POOL_MEAN || similar_length) return NULL;
    if (!same_string(a->cfg->split, b->cfg->split)) return "split";
    if (!c->now->plan->features[p->feature].skipped != !c->then->plan->features[p->old_feature].skipped)
        return "missing";
    return a->cfg->max_len != b->cfg->max_len ? "max_len" : NULL;
}

const char *hot_other_vectors(const struct table_cfg *now, const struct table_cfg *then)
{
    if (!now->vectors.text) return NULL;
    if (!same_string(now->vectors.text, then->vectors.text)) return "vectors";
    if (now->center != then->center) return "center";
    return now->dim != then->dim ? "dim" : NULL;
}

/* Whether the feature reads a table that the checkpoint used for other features. */
static bool reads_other_table(struct comparing *g, const struct fit_pair *p)
{
    const struct schema *now = g->c->now, *then = g->c->then;
    const char *table = now->table_names[now->features[p->feature].table];
    const char *source = hot_declared_name(g, "table/", table);
    if (!source) source = table;
    if (!strcmp(source, then->table_names[then->features[p->old_feature].table])) return false;
    /* A feature that switches to a table of pretrained vectors always counts as changed. A switch to a new trained
     * table does not, since the feature's embeddings follow it there. */
    if (now->tables[now->features[p->feature].table]->vectors.text) return true;
    for (size_t t = 0; t < then->n_tables; t++)
        if (!strcmp(source, then->table_names[t])) return true;
    /* A new table takes the embeddings of only its first old reader. */
    for (size_t i = 0; i < p->feature; i++) {
        const struct hot_feature *f = &g->c->features[i];
        const bool shares =
            now->features[i].kind == FEATURE_ID && now->features[i].table == now->features[p->feature].table;
        if (shares && f->old != SIZE_MAX && !f->other_ids && then->features[f->old].kind == FEATURE_ID)
            return then->features[f->old].table != then->features[p->old_feature].table;
    }
    return false;
}

/* Whether a feature keeps the checkpoint's statistics, such as its mean or its bucket boundaries. They belong with
 * the weights that were trained on them. So whenever a bucketed feature's embedding rows are loaded, its boundaries
 * stay too, or a row would stand for another range of values. */
static bool keeps_statistics(const struct comparing *g, const struct fit_pair *p)
{
    const struct hot_start_cfg *h = &g->settings->hot_start;
    const struct schema_feature *f = &g->c->now->features[p->feature];
    char name[HOT_NAME];
    if (f->kind == FEATURE_ID)
        snprintf(name, sizeof name, "table/%s", g->c->now->table_names[f->table]);
    else
        snprintf(name, sizeof name, "input/layer0/w/%s", f->name);
    for (size_t i = 0; i < h->exclude.n; i++) {
        const char *pattern = h->exclude.v[i];
        bool names_it = f->kind == FEATURE_ID || !strncmp(pattern, "feature/", 8);
        if (names_it && hot_fits(pattern, name, g->settings, NULL)) return false;
    }
    if (h->statistics == HOT_STATISTICS_KEEP || fit_has_similar_buckets(p)) return true;
    return !config_given(g->settings, "hot_start.statistics") && fit_has_usable_buckets(p);
}

static void say_carried(struct comparing *g, struct hot_note *note, const struct fit_carried *k)
{
    if (k->unfounded)
        hot_say(g, note, "refitted", false, "the checkpoint's statistics came from %s", k->unfounded);
    else if (k->other_buckets)
        hot_say(g, note, "refitted", false,
                "its bucket boundaries have moved, so its embedding rows restart; to keep "
                "both, set hot_start.statistics=keep");
    else if (k->full_levels)
        hot_say(g, note, "mapped", true,
                "%zu frequent new values get no input; raise `max_levels`, or set "
                "hot_start.statistics=fit",
                k->full_levels);
    else if (k->inputs)
        hot_say(g, note, "mapped", false, "each known level keeps its weights; new levels: %zu", k->new_levels);
}

/* For a feature whose definition is unchanged, compares its values with the checkpoint's statistics, to decide
 * whether it keeps its weights. They are initialised anew in two cases. Either the values have another scale and
 * come from a changed source. Or the checkpoint's statistics, which would be kept, no longer fit the values, and
 * hot_start.rename does not declare the feature to be the same. */
static enum status compare_values(struct comparing *g, const struct fit_pair *p, struct hot_feature *f)
{
    struct fit_carried carried;
    bool keep = keeps_statistics(g, p), moved = fit_has_moved(p);
    const char *cause = schema_other_source(g->c->now, p->feature, g->c->then, f->old);
    if (!cause) cause = g->other_reading;
    if (moved && cause) {
        f->other_ids = f->other_input = true;
        hot_say(g, &f->note, "restarted", true, "`%s` changed, and its values have another scale", cause);
        return ST_OK;
    }
    const char *name = g->c->now->features[p->feature].name;
    if (keep && fit_is_outdated(p) && !hot_declared_name(g, "feature/", name)) {
        f->other_ids = f->other_input = true;
        hot_say(g, &f->note, "restarted", true,
                "its values have another scale than in the checkpoint; to keep its "
                "statistics and weights, %s",
                hot_rename_hint(g, &f->note));
        return ST_OK;
    }
    const bool has_other_unit = moved && !fit_keeps_range(p);
    TRY(fit_carry(p, keep, &carried, g->err));
    f->inputs = carried.inputs;
    g->c->informative |= carried.informative;
    f->other_ids = f->other_input = carried.other_buckets;
    say_carried(g, &f->note, &carried);
    if (has_other_unit && keep && !carried.unfounded)
        hot_say(g, &f->note, "kept", true,
                "its values have another scale than in the checkpoint; if their unit has "
                "changed, add %s%s to hot_start.exclude",
                g->c->now->features[p->feature].kind == FEATURE_ID ? "its table and " : "", f->note.name);
    return ST_OK;
}

/* Warns if a list feature keeps its weights, but now drops other items as missing than in the checkpoint. That
 * changes the scores even of a frozen task. */
static void warn_of_skipped_items(struct comparing *g, size_t feature, struct hot_feature *f)
{
    const struct schema *now = g->c->now;
    const struct feature_plan *p = &now->plan->features[feature];
    const bool loads_layers = g->settings->hot_start.mode > HOT_SPARSE;
    if (!loads_layers || f->other_input || missing_items_are_alike(now, feature, g->c->then, f->old)) return;
    if (p->follows)
        hot_say(g, &f->note, "kept", true,
                "it now loses the positions that %s skips, because both stand in a sequence, "
                "so the old tasks' scores may change; to keep them, give the sequence a new feature of the same column",
                now->features[p->leader].name);
    else
        hot_say(g, &f->note, "kept", true,
                "it skips other items than in the checkpoint, so the old tasks' scores may change; "
                "to keep them, restore its `missing` and the sequences that read it");
}

static enum status compare_feature(struct comparing *g, size_t i)
{
    const struct hot_changes *c = g->c;
    const struct schema_feature *now = &c->now->features[i];
    struct hot_feature *f = &c->features[i];
    const char *declared = hot_declared_name(g, "feature/", now->name), *name = declared;
    if (!name && now->cfg->is_item_bias && g->settings->hot_start.rename.n)
        name = rename_old_biases(g->settings, c->old_settings, now->name);
    uint32_t old = text_set_find(&g->old_names, text_of(name ? name : now->name));
    f->old = old == SET_NONE ? SIZE_MAX : old;
    f->note.name = arena_printf(&g->c->arena, "feature/%s", now->name);
    if (!f->note.name) return no_memory(g->err);
    if (old == SET_NONE) return ST_OK;

    const struct schema_feature *then = &c->then->features[old];
    const struct fit_pair pair = {g->fit, g->old_fit, i, old};
    const char *source = declared ? NULL : schema_other_source(c->now, i, c->then, old);
    struct feature_cfg encoding = *then->cfg;
    align_mean(&encoding, c->now, i, g->ckpt);
    if (!source && now->kind == FEATURE_DENSE)
        TRY(open_numbers_inherit(&pair, same_default(now->cfg, &encoding), g->err));
    const char *key = other_encoding(&pair, now->cfg, &encoding);
    if (!key && now->kind == FEATURE_ID)
        key = hot_other_vectors(c->now->tables[now->table], c->then->tables[then->table]);
    f->other_ids = source || key;
    if (!f->other_ids && now->kind == FEATURE_ID) key = reads_other_table(g, &pair) ? "table" : other_pooling(g, &pair);
    f->other_input = source || key;
    if (key)
        hot_say(g, &f->note, "restarted", true, "`%s` changed", key);
    else if (source)
        hot_say_other_source(g, &f->note, source);
    /* The values of a dense feature whose width has changed are not compared with the checkpoint's. The hot start's
     * plan later refuses that change, or resizes the weights. */
    bool resized = now->kind == FEATURE_DENSE && now->width != then->width;
    g->c->informative |= resized && !f->other_input;
    if (!f->other_input && !resized) TRY(compare_values(g, &pair, f));
    warn_of_skipped_items(g, i, f);
    return ST_OK;
}

/* ---- the whole ---- */

/* Builds the schema of the checkpoint's model from its settings `then`. If the checkpoint does not record its data's
 * columns, those of the new data are used. */
static enum status build_old_schema(const struct settings *then, const struct schema *now, struct ckpt *ckpt,
                                    struct schema **out, struct error *err)
{
    const struct named_array *names = ckpt_find_state(ckpt, "columns");
    struct raw_columns columns = schema_columns(now);
    if (!names || names->type != DTYPE_U8) return schema_build(then, &columns, true, out, err);
    TRY(raw_columns_unpack(names->data, names->rows, &columns, err));
    enum status st = schema_build(then, &columns, false, out, err);
    raw_columns_close(&columns);
    return st;
}

static enum status build_old_model(struct comparing *g)
{
    struct hot_changes *c = g->c;
    struct model_tables *tables;
    TRY(model_tables_make(c->old_settings, c->then, &tables, g->err));
    const struct assembly a = {.settings = c->old_settings, .schema = c->then, .fit = g->old_fit, .tables = tables};
    enum status st = assemble_model(&a, &c->old_model, g->err);
    model_tables_destroy(tables);
    return st;
}

static enum status read_old(struct comparing *g, struct ckpt *ckpt)
{
    struct hot_changes *c = g->c;
    TRY(settings_parse(ckpt_meta(ckpt)->config, ckpt_path(ckpt), NULL, 0, &c->old_settings, g->err));
    TRY(build_old_schema(c->old_settings, c->now, ckpt, &c->then, g->err));
    TRY(fit_from_arrays(c->then, &(struct fit_source){find_state, ckpt}, &g->old_fit, g->err));
    return build_old_model(g);
}

static bool index_features(const struct schema *s, struct text_set *names)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (text_set_add(names, text_of(s->features[i].name)) == SET_NONE) return false;
    return true;
}

static enum status compare_all(struct comparing *g)
{
    struct hot_changes *c = g->c;
    ARENA_ARRAY(&c->arena, c->features, c->now->n_features);
    ARENA_ARRAY(&c->arena, c->old_input_stays, c->then->n_features);
    ARENA_ARRAY(&c->arena, c->tasks, g->settings->n_tasks);
    if (c->arena.failed_bytes || !index_features(c->now, &c->names) || !index_features(c->then, &g->old_names))
        return no_memory(g->err);
    TRY(assemble_graph(g->settings, c->now, &g->graph, g->err));
    TRY(hot_graph_make(&c->arena, g->graph, &g->blocks, g->err));
    TRY(hot_graph_make(&c->arena, model_graph(c->old_model), &g->old_blocks, g->err));
    g->other_reading = schema_other_reading(c->now, c->then);
    c->reading.name = "data";
    if (g->other_reading)
        hot_say(g, &c->reading, "kept", true,
                "`%s` changed, so an id that is read differently starts without its embedding row; "
                "the plan shows the share of ids that have one",
                g->other_reading);
    for (size_t i = 0; i < c->now->n_features; i++) {
        const struct hot_feature *f = &c->features[i];
        TRY(compare_feature(g, i));
        if (f->old != SIZE_MAX && !f->other_input) c->old_input_stays[f->old] = true;
    }
    TRY(hot_compare_tasks(g));
    TRY(hot_gradients_make(c, g->graph, g->fit, g->old_fit, g->err));
    return fit_relist(g->fit, g->err);
}

/* Whether a checkpoint has only imported tables. A trained retrieval model may have no tensors either, but it
 * records its data's columns. */
bool hot_is_imported(struct ckpt *ckpt)
{
    return !ckpt_n_tensors(ckpt) && !ckpt_find_state(ckpt, "columns");
}

/* An entry of the checkpoint's `features` may name several features. Returns a copy for just the one at index
 * `name`, in which align_mean() has hidden a harmless change of `default: mean`. */
static struct feature_cfg aligned_entry(struct feature_cfg old, size_t name, const struct schema *now,
                                        struct ckpt *ckpt)
{
    old.names.v += name;
    old.names.n = 1;
    if (old.kind != FEATURE_DENSE || !now->settings->data.n_joins) return old;
    for (size_t i = 0; i < now->n_features; i++)
        if (!strcmp(now->features[i].name, old.names.v[0])) align_mean(&old, now, i, ckpt);
    return old;
}

static bool reads_directly(const struct block_cfg *b, const char *name)
{
    return settings_names_fit(&b->of, name) && !settings_names_fit(&b->except, name);
}

/* Whether adding or removing this feature disturbs one of the configured blocks, so that the block's weights must
 * restart, or its output changes for the other features too. `carries` is scratch: it marks the blocks whose output
 * still has the feature in separate columns, and so passes it on to their readers. */
static bool disturbs_block(const struct model_cfg *m, const char *feature, bool *carries)
{
    for (size_t i = 0; i < m->n_blocks; i++) {
        const struct block_cfg *b = &m->blocks[i];
        const struct block_kind *k = block_kind_find(b->kind.key);
        bool reads = b->of.n ? reads_directly(b, feature) : i && carries[i - 1];
        for (size_t j = 0; j < i; j++) reads |= carries[j] && reads_directly(b, m->blocks[j].name);
        const bool keeps_fields = k == &block_concat || k == &block_gate || k == &block_senet || k == &block_cross ||
                                  k == &block_activation || k == &block_stop_gradient;
        const bool adds_weights = k == &block_mlp || k == &block_chosen || k == &block_mixture || k == &block_pairs ||
                                  k == &block_fm || k == &block_wide || k == &block_linear;
        if (reads && !keeps_fields && !adds_weights) return true;
        carries[i] = reads && keeps_fields;
    }
    return false;
}

bool hot_has_feature(const struct settings *s, const char *name)
{
    for (size_t i = 0; i < s->n_features; i++)
        if (settings_names_fit(&s->features[i].names, name) && !settings_names_fit(&s->features[i].except, name))
            return true;
    return false;
}

/* Whether some embedding table has a larger dim in a model with blocks that read sequences. Such blocks concatenate
 * items, lists or heads, so a larger dim shifts the columns that their loaded weights belong to. */
static bool disturbs_sequences(const struct schema *now, const struct settings *then)
{
    bool has_sequences = false;
    for (size_t i = 0; i < then->model.n_blocks; i++) {
        const struct block_kind *k = block_kind_find(then->model.blocks[i].kind.key);
        has_sequences |= k && k->flags & BLOCK_SEQUENCES;
    }
    for (size_t i = 0; has_sequences && i < now->n_tables; i++) {
        const char *name = now->table_names[i];
        if (model_tables_cfg(now->settings, name).dim > model_tables_cfg(then, name).dim) return true;
    }
    return false;
}

/* Sets *change to CHANGE_OTHER if an added or removed feature makes a block restart or compute something else. The
 * run must then train on all rows, since one day's new rows cannot make up for what the block has lost. Each entry
 * of `features` in `then` must have one name. */
static enum status review_blocks(const struct schema *now, const struct settings *then, enum model_change *change,
                                 struct error *err)
{
    const bool adds = *change == CHANGE_ADDS_FEATURES;
    const struct model_cfg *m = adds ? &now->settings->model : &then->model;
    bool *carries = mem_array(m->n_blocks + 1, sizeof *carries);
    if (!carries) return mem_error(err, "blocks", m->n_blocks);
    for (size_t i = 0; m->n_blocks && i < (adds ? now->n_features : then->n_features); i++) {
        const char *name = adds ? now->features[i].name : then->features[i].names.v[0];
        if (hot_has_feature(then, name) != hot_has_feature(now->settings, name) && disturbs_block(m, name, carries))
            *change = CHANGE_OTHER;
    }
    mem_free(carries);
    if (*change == CHANGE_GROWS && disturbs_sequences(now, then)) *change = CHANGE_OTHER;
    return ST_OK;
}

/* Returns a copy of the schema's settings in which each feature has its own entry of `features`, with patterns and
 * `except` expanded. The caller checks the arena for a failed allocation. */
static struct settings list_features(struct arena *a, const struct schema *s)
{
    struct settings view = *s->settings;
    const char **names = arena_take(a, s->n_features + 1, sizeof *names);
    view.features = arena_take(a, s->n_features + 1, sizeof *view.features);
    view.n_features = names && view.features ? s->n_features : 0;
    for (size_t i = 0; i < view.n_features; i++) {
        names[i] = s->features[i].name;
        view.features[i] = *s->features[i].cfg;
        view.features[i].names.v = &names[i];
        view.features[i].names.n = 1;
        view.features[i].except.n = 0;
    }
    return view;
}

/* Refines *change, the kind of difference from the checkpoint's model, by comparing the two models feature by
 * feature. Patterns such as "user_*" and `except` are expanded first, since only that shows whether a changed
 * pattern merely removes features. If the checkpoint's schema cannot be built, *change stays, and hot_changes_make()
 * reports the error. */
static enum status review_patterns(const struct schema *now, const struct settings *then, struct ckpt *ckpt,
                                   enum model_change *change, struct error *err)
{
    struct schema *old_schema;
    struct error unused;
    if (hot_is_imported(ckpt) || build_old_schema(then, now, ckpt, &old_schema, &unused) != ST_OK) return ST_OK;
    struct arena a = {0};
    const struct settings before = list_features(&a, old_schema);
    const struct settings after = list_features(&a, now);
    enum model_change listed;
    for (size_t i = 0; i < before.n_features; i++) before.features[i] = aligned_entry(before.features[i], 0, now, ckpt);
    enum status st = arena_status(&a, "features", err);
    if (st == ST_OK) st = settings_model_change(&before, &after, &listed, err);
    if (st == ST_OK && (listed == CHANGE_KEEPS_WEIGHTS || listed == CHANGE_GROWS)) {
        *change = listed;
        st = review_blocks(now, &before, change, err);
    }
    arena_close(&a);
    schema_destroy(old_schema);
    return st;
}

enum status hot_model_change(const struct schema *now, const struct settings *then, struct ckpt *ckpt,
                             enum model_change *out, struct error *err)
{
    size_t n = 0;
    for (size_t i = 0; i < then->n_features; i++) n += then->features[i].names.n;
    struct settings view = *then;
    view.n_features = 0;
    if (!(view.features = mem_array(n + 1, sizeof *view.features))) return no_memory(err);
    for (size_t i = 0; i < then->n_features; i++)
        for (size_t k = 0; k < then->features[i].names.n; k++)
            view.features[view.n_features++] = aligned_entry(then->features[i], k, now, ckpt);
    enum status st = settings_model_change(&view, now->settings, out, err);
    if (st == ST_OK && *out != CHANGE_NONE && *out != CHANGE_OTHER)
        st = review_blocks(now, &view, out, err);
    else if (st == ST_OK && *out == CHANGE_OTHER)
        st = review_patterns(now, then, ckpt, out, err);
    mem_free(view.features);
    return st;
}

enum status hot_changes_make(const struct schema *now, struct fit *fit, struct ckpt *ckpt, struct hot_changes **out,
                             struct error *err)
{
    const struct hot_start_cfg *h = &now->settings->hot_start;
    *out = NULL;
    TRY(ckpt_read_state(ckpt, err));
    bool cold = h->mode == HOT_COLD && !h->include.n && h->statistics == HOT_STATISTICS_FIT;
    if (cold || hot_is_imported(ckpt)) return ST_OK;
    struct comparing g = {.settings = now->settings, .ckpt = ckpt, .fit = fit, .err = err};
    if (!(g.c = mem_zeroed(1, sizeof *g.c))) return no_memory(err);
    g.c->now = now;
    enum status st = read_old(&g, ckpt);
    if (st != ST_OK && st != ST_NOMEM) st = error_wrap(err, ST_MISMATCH, "hot_start.from");
    if (st == ST_OK) st = compare_all(&g);
    text_set_close(&g.old_names);
    hot_graph_close(&g.blocks);
    hot_graph_close(&g.old_blocks);
    graph_destroy(g.graph);
    fit_destroy(g.old_fit);
    if (st == ST_OK)
        *out = g.c;
    else
        hot_changes_destroy(g.c);
    return st;
}

void hot_changes_destroy(struct hot_changes *c)
{
    if (!c) return;
    hot_gradients_close(c->gradients);
    model_destroy(c->old_model);
    schema_destroy(c->then);
    settings_destroy(c->old_settings);
    text_set_close(&c->names);
    arena_close(&c->arena);
    mem_free(c);
}

const struct hot_feature *hot_changes_feature(const struct hot_changes *c, struct text name)
{
    uint32_t i = text_set_find(&c->names, name);
    return i == SET_NONE ? NULL : &c->features[i];
}

const struct named_array *hot_past_task(void *past, const char *name)
{
    static const char prefix[] = "fit/task/";
    const struct hot_past *p = past;
    const char *task = name + strlen(prefix);
    const char *declared = NULL;
    struct settings *old;
    struct error unused; /* ignored, since hot_changes_make() reports an unreadable configuration */
    if (p->settings->hot_start.rename.n &&
        settings_parse(ckpt_meta(p->ckpt)->config, ckpt_path(p->ckpt), NULL, 0, &old, &unused) == ST_OK) {
        declared = rename_old_name(&p->settings->hot_start, &old->hot_start, "task/", task);
        settings_destroy(old);
    }
    char then[HOT_NAME];
    snprintf(then, sizeof then, "%s%s", prefix, declared ? declared : task);
    return ckpt_find_state(p->ckpt, then);
}
