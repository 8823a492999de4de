#include "model/assemble/describe.h"

#include <string.h>

#include "model/assemble/loss_expression.h"
#include "model/blocks/build.h"

/* ---- features ---- */

static struct graph_feature feature_of(const char *name, const struct feature_cfg *cfg)
{
    bool attends = cfg->kind == FEATURE_ID && cfg->pool == POOL_ATTENTION;
    return (struct graph_feature){.name = name,
                                  .kind = cfg->kind,
                                  .width = cfg->kind == FEATURE_DENSE ? cfg->width : 0,
                                  .is_list = cfg->kind == FEATURE_ID && (cfg->split || cfg->multi),
                                  .max_len = cfg->max_len,
                                  .target = attends ? cfg->attention.target : NULL,
                                  .network = {.layers = cfg->attention.layers, .activation = cfg->attention.activation},
                                  .is_cross = cfg->cross.n > 0,
                                  .is_item_bias = cfg->is_item_bias,
                                  .at = cfg->at};
}

static enum status take_features(struct arena *a, size_t n, struct graph_feature **v, struct graph_spec *out,
                                 struct error *err)
{
    out->features = *v = arena_take(a, n + 1, sizeof **v);
    return *v ? ST_OK : config_no_memory(err);
}

static enum status from_schema(struct arena *a, const struct schema *schema, const struct fit *fit,
                               struct graph_spec *out, struct error *err)
{
    struct graph_feature *v;
    TRY(take_features(a, schema->n_features, &v, out, err));
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (f->cfg->training_only) continue;
        struct graph_feature *g = &v[out->n_features++];
        *g = feature_of(f->name, f->cfg);
        g->kind = f->kind;
        g->is_list = f->kind == FEATURE_ID && f->multi;
        g->width = f->width;
        if (f->kind == FEATURE_ONE_HOT) g->width = fit ? fit_levels(fit, f->place) : 0;
        if (f->kind != FEATURE_ID) continue;
        g->width = schema->tables[f->table]->dim;
        g->table = schema->table_names[f->table];
    }
    return ST_OK;
}

static enum status add_named(const struct settings *s, const struct named_feature *named, size_t n,
                             struct name_index *tables, struct graph_feature *v, struct error *err)
{
    for (size_t t = 1; t < s->n_tables; t++) TRY(name_index_add(tables, s->tables[t].name, t, err));
    for (size_t i = 0; i < n; i++) {
        const struct feature_cfg *cfg = named[i].cfg;
        v[i] = feature_of(named[i].name, cfg);
        if (cfg->kind != FEATURE_ID) continue;
        const struct counter_cfg *counter = counter_named(&s->data, cfg->column ? cfg->column : named[i].name);
        v[i].is_list |= counter && counter->kind == COUNTER_LIST;
        v[i].table = cfg->table ? cfg->table : named[i].name;
        size_t t = name_index_find(tables, v[i].table);
        v[i].width = s->tables[t == SIZE_MAX ? 0 : t].dim;
    }
    return ST_OK;
}

static enum status from_settings(struct arena *a, const struct settings *s, struct graph_spec *out, struct error *err)
{
    struct named_feature *named;
    struct graph_feature *v;
    TRY(settings_named_features(a, s, &named, &out->n_features, err));
    if (!named) return ST_OK;
    TRY(take_features(a, out->n_features, &v, out, err));
    struct name_index tables = {0};
    enum status st = add_named(s, named, out->n_features, &tables, v, err);
    name_index_close(&tables);
    return st;
}

enum status assemble_graph_spec(struct arena *a, const struct settings *s, const struct schema *schema,
                                const struct fit *fit, struct graph_spec *out, struct error *err)
{
    *out = (struct graph_spec){
        .model = &s->model, .tasks = s->tasks, .n_tasks = s->n_tasks, .default_dim = s->tables[0].dim};
    return schema ? from_schema(a, schema, fit, out, err) : from_settings(a, s, out, err);
}

/* ---- the graph ---- */

static enum status build_checked(struct arena *a, const struct settings *s, const struct schema *schema,
                                 struct graph **out, struct error *err)
{
    struct graph_spec spec;
    struct preset_features features;
    const struct loss_formula *formula;
    for (size_t k = 0; k < s->n_tasks; k++) TRY(assemble_loss(a, &s->tasks[k], &formula, err));
    TRY(assemble_graph_spec(a, s, schema, NULL, &spec, err));
    if (!spec.features) return ST_OK;
    TRY(graph_preset_features(a, &spec, &features, err));
    TRY(preset_check_features(s, &features, err));
    return graph_build(&spec, out, err);
}

enum status assemble_graph(const struct settings *s, const struct schema *schema, struct graph **out, struct error *err)
{
    struct arena a = {0};
    *out = NULL;
    enum status st = build_checked(&a, s, schema, out, err);
    arena_close(&a);
    return st;
}

/* ---- a user's file ---- */

/* Writes the default of each block option into the effective configuration. A stored configuration then keeps its
 * meaning if a default changes, and it makes no difference whether the user has spelt a default out. */
static enum status complete_options(struct settings *s, struct error *err)
{
    for (size_t i = 0; i < s->model.n_blocks; i++) {
        const struct block_kind *kind;
        struct node *effective;
        void *options;
        TRY(block_read_options(s->arena, &s->model.blocks[i], &kind, &options, &effective, err));
        TRY(config_set_block_options(s, i, effective, err));
    }
    return ST_OK;
}

static enum status warn_unread(struct settings *s, const struct graph *g, struct error *err)
{
    size_t n = 0, first = 0;
    for (size_t i = g->n_features; i-- > 0;)
        if (!g->uses[i]) n++, first = i;
    if (n == 0) return ST_OK;
    const struct graph_feature *f = &g->features[first];
    if (n == 1) return config_warn(s, err, f->at, "features.%s: no block reads this feature", f->name);
    return config_warn(s, err, f->at, "features.%s: no block reads this feature, nor %zu more", f->name, n - 1);
}

/* Warns of a block that leads to no output. A block's `of` replaces its usual input, so it can cut off all blocks
 * that came before. */
static enum status warn_left_out(struct settings *s, const struct graph *g, struct error *err)
{
    const struct block *b = g->left_out;
    if (!b || !preset_reads_blocks(&s->model, s->tasks, s->n_tasks)) return ST_OK;
    return config_warn(s, err, b->at, "block '%s' (%s) is left out of the model, because no `of` names it", b->stem,
                       b->kind->name);
}

static bool is_same_output(const struct block_list *a, const struct block_list *b)
{
    return a->n == b->n && memcmp(a->v, b->v, a->n * sizeof(struct block *)) == 0;
}

static enum status warn_same_logit(struct settings *s, const struct graph *g, struct error *err)
{
    for (size_t k = 1; k < g->n_tasks; k++)
        for (size_t j = 0; j < k; j++) {
            const struct block_list *output = &g->tasks[k].output;
            if (!is_same_output(&g->tasks[j].output, output)) continue;
            return config_warn(s, err, output->v[0]->at,
                               "tasks %s and %s have the same logit; give block '%s' "
                               "`for: tasks`, so that each has its own",
                               g->tasks[j].name, g->tasks[k].name, output->v[0]->stem);
        }
    return ST_OK;
}

static enum status warn_of_wiring(struct settings *s, const struct graph *g, struct error *err)
{
    TRY(warn_left_out(s, g, err));
    TRY(warn_same_logit(s, g, err));
    return warn_unread(s, g, err);
}

enum status assemble_check(struct settings *s, struct error *err)
{
    struct graph *g;
    TRY(complete_options(s, err));
    TRY(assemble_graph(s, NULL, &g, err));
    enum status st = g ? warn_of_wiring(s, g, err) : ST_OK;
    graph_destroy(g);
    return st;
}
