/* A model's creation from its specification, and small questions about it. */
#include "model/blocks/graph.h"
#include "model/ensemble.h"
#include "model/layers/weights.h"
#include "model/plan/compile.h"
#include "model/retrieval/sides.h"
#include "model/train/loss_formula.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/containers/name_index.h"
#include "common/math/target.h"

/* Most blocks have tensors, so a limit on those is one on blocks, with so many to spare. */
enum { BLOCKS_WITHOUT_TENSORS = 4096 };

/* ---- checks ---- */

static enum status check_tasks(const struct model_spec *s, struct error *err)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        for (size_t j = 0; j < k; j++)
            if (strcmp(s->tasks[j].name, s->tasks[k].name) == 0)
                return error_set(err, ST_USAGE, "task %s is defined twice", s->tasks[k].name);
    return ST_OK;
}

static enum status check_input(const struct model_spec *s, const struct model_input *in,
                               struct error *err)
{
    if (in->width == 0)
        return error_set(err, ST_USAGE, "feature %s has width 0", in->name);
    if (in->kind == INPUT_DENSE && in->place + in->width > s->n_dense) {
        return error_set(err, ST_USAGE,
                         "feature %s: dense columns %zu to %zu are out of range; there are %zu", in->name,
                         in->place, in->place + in->width, s->n_dense);
    }
    if (in->kind != INPUT_ID) return ST_OK;
    if (in->table >= s->n_tables)
        return error_set(err, ST_USAGE, "feature %s: table index %zu is out of range; there are %zu tables", in->name,
                         in->table, s->n_tables);
    size_t dim = s->table_dim[in->table];
    if (in->width != dim)
        return error_set(err, ST_USAGE, "feature %s has width %zu, but its table has dim %zu",
                         in->name, in->width, dim);
    return ST_OK;
}

static enum status check_inputs(const struct model_spec *s, struct error *err)
{
    if (s->n_inputs == 0)
        return error_set(err, ST_USAGE, "features: the model needs at least one feature");
    for (size_t i = 0; i < s->n_bias_inputs; i++) {
        assert(s->bias_inputs[i].kind != INPUT_ID);
        TRY(check_input(s, &s->bias_inputs[i], err));
    }
    struct name_index names = {0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < s->n_inputs; i++) {
        const char *name = s->inputs[i].name;
        st = check_input(s, &s->inputs[i], err);
        if (st == ST_OK) st = name_index_add(&names, name, i, err);
        if (st == ST_OK && name_index_find(&names, name) != i)
            st = error_set(err, ST_USAGE, "feature %s is defined twice", name);
    }
    name_index_close(&names);
    return st;
}

/* ---- building ---- */

static void copy_sizes(struct arena *a, struct sizes_cfg *sizes)
{
    size_t *v = arena_take(a, sizes->n + 1, sizeof *v);
    if (v != NULL && sizes->n > 0) memcpy(v, sizes->v, sizes->n * sizeof *v);
    sizes->v = v;
}

static void copy_tasks(struct model *m, const struct model_spec *s)
{
    for (size_t k = 0; k < s->n_tasks; k++) {
        struct model_task *t = &m->tasks[k];
        *t = s->tasks[k];
        t->formula = loss_formula_copy(m->arena, t->formula);
        t->name = arena_strdup(m->arena, t->name);
        copy_sizes(m->arena, &t->tower.layers);
        copy_sizes(m->arena, &t->gate.layers);
    }
    struct sizes_cfg *const sizes[] = {&m->cfg.bottom.layers, &m->cfg.experts.layers,
                                       &m->cfg.gates.layers, &m->cfg.towers.layers,
                                       &m->cfg.user.mlp.layers, &m->cfg.item.mlp.layers,
                                       &m->cfg.bias_tower.layers, &m->cfg.steps};
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) copy_sizes(m->arena, sizes[i]);
}

static void copy_inputs(struct model *m, const struct model_spec *s)
{
    for (size_t i = 0; i < s->n_inputs; i++) {
        struct model_input *in = &m->inputs[i];
        *in = s->inputs[i];
        in->name = arena_strdup(m->arena, in->name);
        if (in->own_feature) in->own_feature = arena_strdup(m->arena, in->own_feature);
        if (in->kind == INPUT_ID && in->place >= m->n_ids) m->n_ids = in->place + 1;
        if (model_input_attends(in)) in->project = false;
    }
    for (size_t i = 0; i < s->n_bias_inputs; i++) {
        m->bias_inputs[i] = s->bias_inputs[i];
        m->bias_inputs[i].name = arena_strdup(m->arena, s->bias_inputs[i].name);
    }
    if (s->n_tables > 0)
        memcpy(m->table_dim, s->table_dim, s->n_tables * sizeof *m->table_dim);
}

static enum status copy_spec(struct model *m, const struct model_spec *s,
                             struct error *err)
{
    m->cfg = s->cfg;
    m->n_inputs = s->n_inputs;
    m->n_tasks = s->n_tasks;
    m->n_ranking = m->graph->n_tasks;
    m->n_tables = s->n_tables;
    m->n_dense = s->n_dense;
    m->seed = s->seed;
    m->bf16 = s->bf16;
    m->most_tensors = s->most_tensors ? s->most_tensors : SIZE_MAX;
    m->inputs = arena_take(m->arena, s->n_inputs, sizeof *m->inputs);
    m->n_bias_inputs = s->n_bias_inputs;
    m->bias_inputs = arena_take(m->arena, s->n_bias_inputs + 1, sizeof *m->bias_inputs);
    m->x_offset = arena_take(m->arena, s->n_inputs, sizeof *m->x_offset);
    m->x_inputs = arena_take(m->arena, s->n_inputs, sizeof *m->x_inputs);
    m->by_name = arena_take(m->arena, s->n_inputs, sizeof *m->by_name);
    m->direct = arena_take(m->arena, s->n_inputs, sizeof *m->direct);
    m->direct_row = arena_take(m->arena, s->n_inputs, sizeof *m->direct_row);
    m->tasks = arena_take(m->arena, s->n_tasks, sizeof *m->tasks);
    m->table_dim = arena_take(m->arena, s->n_tables + 1, sizeof *m->table_dim);
    TRY(arena_status(m->arena, "the model", err));
    copy_tasks(m, s);
    copy_inputs(m, s);
    return arena_status(m->arena, "the model", err);
}

static int compare_names(const void *a, const void *b, void *model)
{
    const struct model *m = model;
    size_t i = *(const size_t *)a, k = *(const size_t *)b;
    int order = strcmp(m->inputs[i].name, m->inputs[k].name);
    return order ? order : (i > k) - (i < k);
}

static void sort_by_name(struct model *m)
{
    for (size_t i = 0; i < m->n_inputs; i++) m->by_name[i] = i;
    qsort_r(m->by_name, m->n_inputs, sizeof *m->by_name, compare_names, m);
}

static enum status build_graph(struct model *m, const struct model_spec *s, struct error *err)
{
    struct task_cfg *tasks = arena_take(m->arena, s->n_tasks + 1, sizeof *tasks);
    if (tasks == NULL) return mem_error(err, "the model", 0);
    for (size_t k = 0; k < s->n_tasks; k++) {
        const struct model_task *t = &s->tasks[k];
        tasks[k] = (struct task_cfg){.name = t->name, .tower = t->tower, .gate = t->gate, .own = t->own, .output = t->output};
        if (t->retrieve != NULL) tasks[k].retrieve = *t->retrieve;
    }
    const struct graph_spec spec = {.model = &s->cfg,
                                    .tasks = tasks,
                                    .n_tasks = s->n_tasks,
                                    .features = s->features,
                                    .n_features = s->n_features,
                                    .default_dim = s->default_dim,
                                    .most_blocks = s->most_tensors > 0 ? s->most_tensors + BLOCKS_WITHOUT_TENSORS : 0};
    return graph_build(&spec, &m->graph, err);
}

/* The rows of the ids that a linear block reads are weights. */
static void mark_own_weights(struct model *m)
{
    const struct graph *g = m->graph;
    for (size_t i = 0; i < g->n_features; i++) {
        if (g->features[i].kind != FEATURE_ID || !(g->uses[i] & USE_OWN_WEIGHTS)) continue;
        size_t input = model_find_input(m, g->features[i].name);
        assert(input < m->n_inputs);
        m->inputs[input].direct = true;
    }
}

static enum status place_direct(struct model *m, size_t input, struct error *err)
{
    struct model_input *in = &m->inputs[input];
    m->direct[m->n_direct++] = input;
    if (in->pool == POOL_ATTENTION) in->pool = POOL_SUM;
    if (in->kind != INPUT_ID) {
        m->direct_row[input] = m->net.direct.n;
        m->net.direct.n += in->width;
    } else if (in->width != m->n_ranking) {
        return error_set(err, ST_USAGE,
                         "feature %s: a wide (linear) input needs one weight per task (%zu), but its table has dim %zu",
                         in->name, m->n_ranking, in->width);
    }
    return ST_OK;
}

static enum status make_layer1(struct model *m, struct error *err)
{
    if (m->n_x_inputs == 0) return ST_OK;
    struct model_input *inputs = arena_take(m->arena, m->n_x_inputs, sizeof *inputs);
    if (inputs == NULL) return mem_error(err, "the model", 0);
    for (size_t i = 0; i < m->n_x_inputs; i++) inputs[i] = m->inputs[m->x_inputs[i]];
    const struct net_block *x = &m->net.blocks[m->net.x_block];
    const struct layer1_spec layer1 = {.inputs = inputs, .n_inputs = m->n_x_inputs, .n_out = x->n, .w = x->w, .b = x->b,
                                       .bf16 = weights_allow_bf16(&m->net, m->net.x_block) ? m->bf16 : NULL};
    return layer1_create(&layer1, &m->layer1, err);
}

static enum status model_build(struct model *m, const struct model_spec *s,
                               struct error *err)
{
    TRY(build_graph(m, s, err));
    TRY(copy_spec(m, s, err));
    sort_by_name(m);
    mark_own_weights(m);
    for (size_t i = 0; i < m->n_inputs; i++) {
        m->x_offset[i] = NET_NONE;
        if (m->inputs[i].direct) TRY(place_direct(m, i, err));
    }
    TRY(compile_model(m, err));
    if (m->n_ranking < m->n_tasks) TRY(sides_create(m, err));
    return make_layer1(m, err);
}

enum status model_create(const struct model_spec *spec, struct model **out,
                         struct error *err)
{
    *out = NULL;
    if (spec->cfg.members > 1) return ensemble_create(spec, out, err);
    TRY(check_tasks(spec, err));
    TRY(check_inputs(spec, err));
    struct model *m = mem_zeroed(1, sizeof *m);
    if (m == NULL) return mem_error(err, "model", sizeof *m);
    enum status st = arena_create(&m->arena, err);
    if (st == ST_OK) st = model_build(m, spec, err);
    if (st != ST_OK) {
        model_destroy(m);
        return st;
    }
    *out = m;
    return ST_OK;
}

void model_destroy(struct model *m)
{
    if (m == NULL) return;
    ensemble_destroy(m->ensemble);
    layer1_destroy(m->layer1);
    sides_close(m);
    graph_destroy(m->graph);
    arena_destroy(m->arena);
    mem_free(m->tensors);
    mem_free(m);
}

const struct graph *model_graph(const struct model *m)
{
    return m->graph;
}

size_t model_n_params(const struct model *m)
{
    return m->ensemble != NULL ? m->ensemble->n * m->ensemble->stride : m->net.n_params;
}

size_t model_n_tasks(const struct model *m)
{
    return m->n_tasks;
}

const struct model_task *model_task(const struct model *m, size_t task)
{
    return &m->tasks[task];
}

size_t model_n_inputs(const struct model *m)
{
    return m->n_inputs;
}

size_t model_find_input(const struct model *m, const char *name)
{
    for (size_t low = 0, high = m->n_inputs; low < high;) {
        size_t middle = (low + high) / 2;
        int order = strcmp(m->inputs[m->by_name[middle]].name, name);
        if (order == 0) return m->by_name[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return m->n_inputs;
}

struct model_direct model_direct_params(const struct model *m)
{
    const struct net_direct *d = &m->net.direct;
    return (struct model_direct){d->w, d->w + d->n * d->ld,
                                 m->ensemble != NULL ? m->ensemble->stride : m->net.n_params};
}

size_t model_layer1_width(const struct model *m)
{
    return m->net.x_block != NET_NONE ? m->net.blocks[m->net.x_block].n : 0;
}

struct model_vectors model_vectors(const struct model *m)
{
    const size_t d = model_retrieval_width(m), width = m->net.vectors.width;
    if (d > 0) return (struct model_vectors){m->n_ranking, 1, d + 1, d + 1, .is_apart = true};
    return (struct model_vectors){0, m->n_tasks, width, m->n_tasks * width, .is_apart = false};
}

enum status model_check_vectors(const struct model *m, struct error *err)
{
    if (model_vectors(m).floats > 0) return ST_OK;
    error_set(err, ST_USAGE, "this model has no user or item vectors");
    return error_hint(err, ST_USAGE, "they need a task with `retrieve`, the model type two_tower, or blocks of kind match");
}

bool model_has_dropout(const struct model *m)
{
    return m->net.dropout;
}

float model_link(const struct model *m, size_t task, float z)
{
    return (float)target_value(m->tasks[task].loss, (double)z, 1);
}
