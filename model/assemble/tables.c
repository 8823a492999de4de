#include "model/assemble/tables.h"

#include <string.h>

#include "common/base/mem.h"
#include "data/feature/vector_tables.h"
#include "model/assemble/describe.h"

static const char wide_prefix[] = "wide/"; /* no name of a table has a slash */
enum { LONGEST_NAME = 255 };               /* of a table, in bytes */

static enum status no_memory(struct error *err)
{
    return mem_error(err, "tables of the model", 0);
}

/* ---- who reads a feature ---- */

/* The graph has the schema's features in their order, but for those for training only. */
static void choose_readers(const struct schema *schema, struct model_tables *t)
{
    const unsigned *use = t->graph->uses;
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (f->cfg->training_only) continue;
        for (size_t side = 0; side < N_SIDES && t->graph->side_reads[side]; side++)
            t->side[side][i] = t->graph->side_reads[side][use - t->graph->uses];
        t->deep[i] = *use & (USE_VALUE | USE_OWN_WEIGHTS);
        t->wide[i] = *use & USE_WIDE_WEIGHTS;
        t->own[i] = *use++ & USE_OWN_WEIGHTS;
    }
}

static void number_inputs(size_t n_features, struct model_tables *t)
{
    for (size_t i = 0; i < n_features; i++) t->deep_input[i] = t->deep[i] ? t->n_inputs++ : SIZE_MAX;
    for (size_t i = 0; i < n_features; i++) t->wide_input[i] = t->wide[i] ? t->n_inputs++ : SIZE_MAX;
}

/* The rows of a table are either weights or embeddings. `are_weights` has a flag for each table. */
static enum status check_own(const struct schema *schema, const struct model_tables *t,
                             const bool *are_weights, struct error *err)
{
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (f->kind != FEATURE_ID || !t->deep[i] || !are_weights[f->table]) continue;
        const size_t table = f->table;
        if (vector_table_is(schema, table)) {
            config_fail(err, schema->tables[table]->vectors.at,
                        "tables.%s.vectors: a linear block learns a weight for each id, "
                        "so it cannot read vectors", schema->table_names[table]);
            return error_hint(err, ST_USAGE, "leave the features of this table out of the block, and give them to an mlp");
        }
        if (t->own[i]) continue;
        config_fail(err, f->cfg->at, "features.%s: a block reads its embedding, but a linear block "
                                     "takes the rows of its table %s as weights",
                    f->name, schema->table_names[table]);
        return error_hint(err, ST_USAGE, "use the kind wide, which has tables of its own");
    }
    return ST_OK;
}

/* The segment of a calibration is an id's key, which batches have only for the model's tables. */
static enum status check_segments(const struct schema *schema, const struct model_tables *t,
                                  struct error *err)
{
    const struct text_cfg *by = &schema->settings->calibration.by;
    for (size_t i = 0; by->text && i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (f->kind != FEATURE_ID || t->deep[i] || t->wide[i] || strcmp(f->name, by->text) != 0) continue;
        config_fail(err, by->at, "calibration.by: no block reads the id feature '%s'", f->name);
        return error_hint(err, ST_USAGE, "give it kind: one_hot, or add it to a block's inputs");
    }
    return ST_OK;
}

/* ---- tables ---- */

/* For each table of the schema, whether it has one of the features that `by` marks. NULL if memory runs out. */
static bool *tables_read(const struct schema *schema, const bool *by, struct arena *arena)
{
    bool *is_read;
    if (!ARENA_ARRAY(arena, is_read, schema->n_tables + 1)) return NULL;
    for (size_t i = 0; i < schema->n_features; i++)
        if (schema->features[i].kind == FEATURE_ID && by[i]) is_read[schema->features[i].table] = true;
    return is_read;
}

static size_t add_table(struct model_tables *t, const char *name, size_t dim,
                        size_t source)
{
    t->name[t->n] = name;
    t->dim[t->n] = dim;
    t->source[t->n] = source;
    return t->n++;
}

static enum status add_wide(const struct settings *s, const struct schema *schema,
                            size_t table, struct model_tables *t, struct error *err)
{
    const char *name = schema->table_names[table];
    if (!strcmp(name, "wide")) {
        error_set(err, ST_USAGE, "tables: 'wide' is a reserved name in model type %s",
                  settings_model_name(s));
        return error_hint(err, ST_USAGE, "set the feature's 'table' to another name");
    }
    name = arena_printf(t->arena, "%s%s", wide_prefix, name);
    if (name == NULL) return no_memory(err);
    t->wide_table[table] = add_table(t, name, s->n_ranking_tasks, table);
    return ST_OK;
}

/* Marks the features that get the task's own embeddings: the ids whose shared ones it reads. A history
 * is left out if its table also has a single id, since a bias of that item says little about a
 * user who once saw it. `reached` has a flag for each block, and `has_single` for each table. */
static void choose_own_features(const struct schema *schema, const struct model_tables *t, size_t task,
                                bool *reached, bool *has_single, bool *chosen)
{
    const struct block_list *output = &t->graph->tasks[task].output;
    for (size_t i = 0; i < output->n; i++) reached[output->v[i]->index] = true;
    graph_mark_sources(t->graph, reached);
    for (size_t i = 0; i < schema->n_features; i++) {
        const struct schema_feature *f = &schema->features[i];
        if (f->cfg->training_only) continue;
        chosen[i] = *reached++ && f->kind == FEATURE_ID && t->deep[i] && !t->own[i] && f->pool != POOL_ATTENTION;
        chosen[i] &= !vector_table_is_read_by(schema, f);
        if (chosen[i] && !f->multi) has_single[f->table] = true;
    }
    for (size_t i = 0; i < schema->n_features; i++)
        if (chosen[i] && schema->features[i].multi) chosen[i] = !has_single[schema->features[i].table];
}

static enum status add_own_tables(const struct task_cfg *cfg, size_t task, const struct schema *schema,
                                  struct model_tables *t, struct error *err)
{
    bool *reached, *has_single, *chosen;
    size_t *place; /* by the schema's table; 0, which is a shared table's, for none */
    ARENA_ARRAY(t->arena, reached, t->graph->n_blocks);
    ARENA_ARRAY(t->arena, has_single, schema->n_tables + 1);
    ARENA_ARRAY(t->arena, chosen, schema->n_features);
    ARENA_ARRAY(t->arena, place, schema->n_tables + 1);
    TRY(arena_status(t->arena, "tables of the model", err));
    choose_own_features(schema, t, task, reached, has_single, chosen);
    for (size_t i = 0; i < schema->n_features; i++) {
        if (!chosen[i]) continue;
        const size_t source = schema->features[i].table;
        if (place[source] == 0) {
            const char *name = arena_printf(t->arena, MODEL_OWN_PREFIX "%s/%s", cfg->name, schema->table_names[source]);
            if (name == NULL) return no_memory(err);
            if (strlen(name) > LONGEST_NAME) {
                config_fail(err, cfg->at, "the name of the table %.80s... has more than %d bytes", name, LONGEST_NAME);
                return error_hint(err, ST_USAGE, "give the task a shorter name, or own_dim: 0");
            }
            place[source] = add_table(t, name, cfg->own_dim, source);
        }
        struct task_input *in = &t->task_inputs[t->n_task_inputs++];
        *in = (struct task_input){task, i, place[source], t->n_inputs++, t->task_inputs_of[i]};
        t->task_inputs_of[i] = in;
    }
    return ST_OK;
}

/* Embeddings in the schema's order, then the tasks' own, then wide ones. */
static enum status add_tables(const struct settings *s, const struct schema *schema,
                              struct model_tables *t, struct error *err)
{
    const bool *deep = tables_read(schema, t->deep, t->arena), *own = tables_read(schema, t->own, t->arena);
    const bool *wide = tables_read(schema, t->wide, t->arena);
    if (!deep || !own || !wide) return no_memory(err);
    TRY(check_own(schema, t, own, err));
    for (size_t i = 0; i < schema->n_tables; i++) {
        t->deep_table[i] = t->wide_table[i] = SIZE_MAX;
        if (!deep[i]) continue;
        size_t dim = own[i] ? s->n_ranking_tasks : schema->tables[i]->dim;
        t->deep_table[i] = add_table(t, schema->table_names[i], dim, i);
        t->is_given[t->deep_table[i]] = vector_table_is(schema, i);
    }
    t->same = t->n == schema->n_tables;
    for (size_t k = 0; k < s->n_ranking_tasks; k++)
        if (s->tasks[k].own_dim > 0) TRY(add_own_tables(&s->tasks[k], k, schema, t, err));
    for (size_t i = 0; i < schema->n_tables; i++)
        if (wide[i]) TRY(add_wide(s, schema, i, t, err));
    t->same &= t->n == schema->n_tables;
    return ST_OK;
}

static enum status make(const struct settings *s, const struct schema *schema,
                        struct model_tables *t, struct error *err)
{
    size_t n_owners = 0;
    for (size_t k = 0; k < s->n_ranking_tasks; k++) n_owners += s->tasks[k].own_dim > 0;
    size_t n = (2 + n_owners) * schema->n_tables + 1;
    t->task_inputs = arena_take(t->arena, n_owners * schema->n_ids + 1, sizeof *t->task_inputs);
    t->task_inputs_of = arena_take(t->arena, schema->n_features, sizeof *t->task_inputs_of);
    t->name = arena_take(t->arena, n, sizeof *t->name);
    t->dim = arena_take(t->arena, n, sizeof *t->dim);
    t->source = arena_take(t->arena, n, sizeof *t->source);
    t->is_given = arena_take(t->arena, n, sizeof *t->is_given);
    t->floats_of_id = arena_take(t->arena, n, sizeof *t->floats_of_id);
    t->deep_table = arena_take(t->arena, n, sizeof *t->deep_table);
    t->wide_table = arena_take(t->arena, n, sizeof *t->wide_table);
    t->deep = arena_take(t->arena, schema->n_features, sizeof *t->deep);
    t->wide = arena_take(t->arena, schema->n_features, sizeof *t->wide);
    t->deep_input = arena_take(t->arena, schema->n_features, sizeof *t->deep_input);
    t->wide_input = arena_take(t->arena, schema->n_features, sizeof *t->wide_input);
    t->own = arena_take(t->arena, schema->n_features, sizeof *t->own);
    for (size_t side = 0; side < N_SIDES; side++) t->side[side] = arena_take(t->arena, schema->n_features, sizeof(bool));
    TRY(arena_status(t->arena, "tables of the model", err));
    TRY(assemble_graph(s, schema, &t->graph, err));
    choose_readers(schema, t);
    number_inputs(schema->n_features, t);
    TRY(check_segments(schema, t, err));
    TRY(add_tables(s, schema, t, err));
    for (size_t i = 0; i < t->n && s->model.members > 1; i++)
        if (!t->is_given[i]) t->dim[i] *= s->model.members;
    for (size_t i = 0; i < t->n; i++) t->floats_of_id[t->source[i]] += t->dim[i];
    return ST_OK;
}

enum status model_tables_make(const struct settings *s, const struct schema *schema,
                              struct model_tables **out, struct error *err)
{
    struct model_tables *t = mem_zeroed(1, sizeof *t);
    *out = NULL;
    if (t == NULL) return no_memory(err);
    enum status st = arena_create(&t->arena, err);
    if (st == ST_OK) st = make(s, schema, t, err);
    if (st != ST_OK) {
        model_tables_destroy(t);
        return st;
    }
    *out = t;
    return ST_OK;
}

void model_tables_destroy(struct model_tables *t)
{
    if (t == NULL) return;
    graph_destroy(t->graph);
    if (t->arena != NULL) arena_destroy(t->arena);
    mem_free(t);
}

size_t model_tables_of(const struct model_tables *t, const struct schema *schema, size_t feature)
{
    size_t table = schema->features[feature].table;
    if (t->deep[feature]) return t->deep_table[table];
    return t->wide[feature] ? t->wide_table[table] : SIZE_MAX;
}

bool model_tables_have_wide(const struct model_tables *t)
{
    return t->n > 0 && !strncmp(t->name[t->n - 1], wide_prefix, strlen(wide_prefix));
}

/* ---- how rows start and learn ---- */

static const struct table_cfg *written(const struct settings *s, const char *name)
{
    for (size_t i = 1; i < s->n_tables; i++)
        if (!strcmp(s->tables[i].name, name)) return &s->tables[i];
    return &s->tables[0];
}

bool model_tables_is_of_task(const char *name)
{
    size_t n = strlen(MODEL_OWN_PREFIX);
    return !strncmp(name, MODEL_OWN_PREFIX, n) && strchr(name + n, '/');
}

const char *model_tables_source(const char *name)
{
    if (model_tables_is_of_task(name)) return strchr(name + strlen(MODEL_OWN_PREFIX), '/') + 1;
    size_t n = strlen(wide_prefix);
    return strncmp(name, wide_prefix, n) ? name : name + n;
}

/* Weights of a wide part start from 0, as those of any linear model, and have an
 * optimiser of their own. A task's own embeddings start from 0 too, and learn like the shared ones,
 * unless those are fixed. */
struct table_cfg model_tables_cfg(const struct settings *s, const char *name)
{
    const char *source = model_tables_source(name);
    struct table_cfg cfg = *written(s, source);
    if (source == name) {
        cfg.init.dtype = cfg.dtype;
        return cfg;
    }
    if (cfg.vectors.text) cfg = s->tables[0];
    cfg.dtype = ROWS_F32; /* sums of many small steps, and only one float a task */
    cfg.init = (struct init_cfg){.kind = INIT_ZERO};
    if (!model_tables_is_of_task(name))
        cfg.optimizer = s->model.wide_optimizer;
    else if (cfg.optimizer.lr <= 0)
        cfg.optimizer = s->tables[0].optimizer;
    return cfg;
}

/* ---- batches ---- */

enum status batch_view_make(const struct model_tables *t, struct batch_view *v,
                            struct error *err)
{
    v->tables = mem_zeroed(t->n + 1, sizeof *v->tables);
    return v->tables != NULL ? ST_OK : no_memory(err);
}

void batch_view_close(struct batch_view *v)
{
    mem_free(v->tables);
}

const struct batch *batch_view_set(struct batch_view *v, const struct model_tables *t,
                                   const struct batch *b)
{
    if (t->same) return b;
    for (size_t i = 0; i < t->n; i++) v->tables[i] = b->tables[t->source[i]];
    v->batch = *b;
    v->batch.tables = v->tables;
    v->batch.n_tables = t->n;
    return &v->batch;
}
