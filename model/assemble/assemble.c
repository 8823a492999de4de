#include "model/assemble/assemble.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/kinds/loss.h"
#include "common/math/bf16/bf16.h"
#include "common/math/target.h"
#include "data/feature/feature.h"
#include "data/feature/fit_carry.h"
#include "data/feature/fit_impl.h"
#include "data/feature/label_rules.h"
#include "data/feature/negatives.h"
#include "data/feature/open_numbers.h"
#include "data/feature/task_boost.h"
#include "model/assemble/describe.h"
#include "model/assemble/loss_expression.h"

static struct model_input make_input(const struct assembly *a, size_t feature,
                                     const size_t *table)
{
    const struct schema_feature *f = &a->schema->features[feature];
    struct model_input in = {.name = f->name,
                             .kind = INPUT_DENSE,
                             .place = f->place,
                             .width = f->width,
                             .pool = f->pool};
    if (f->kind == FEATURE_ONE_HOT) {
        in.kind = INPUT_ONE_HOT;
        in.width = fit_levels(a->fit, f->place);
    } else if (f->kind == FEATURE_ID) {
        in.kind = INPUT_ID;
        in.table = table[f->table];
        in.width = a->tables->dim[in.table];
        in.is_given = a->tables->is_given[in.table];
    }
    return in;
}

/* A feature in both parts is two inputs. */
static void fill_inputs(const struct assembly *a, struct model_input *inputs,
                        const char *const *wide_names)
{
    const struct model_tables *t = a->tables;
    for (size_t i = 0; i < a->schema->n_features; i++) {
        if (t->deep[i]) {
            struct model_input *in = &inputs[t->deep_input[i]];
            *in = make_input(a, i, t->deep_table);
            in->project = a->project && a->project[i];
        }
        if (t->wide[i]) {
            struct model_input *in = &inputs[t->wide_input[i]];
            *in = make_input(a, i, t->wide_table);
            in->name = wide_names[i];
            in->direct = true;
        }
    }
}

static enum status fill_task_inputs(const struct assembly *a, struct arena *arena,
                                    struct model_input *inputs, struct error *err)
{
    const struct model_tables *t = a->tables;
    for (size_t i = 0; i < t->n_task_inputs; i++) {
        const struct task_input *own = &t->task_inputs[i];
        struct model_input *in = &inputs[own->input];
        *in = make_input(a, own->feature, t->deep_table);
        in->own_feature = in->name;
        in->own_task = own->task;
        in->name = arena_printf(arena, MODEL_OWN_PREFIX "%s/%s",
                                a->settings->tasks[own->task].name, in->own_feature);
        in->table = own->table;
        in->width = t->dim[own->table];
    }
    return arena_status(arena, "model", err);
}

static size_t fill_bias_inputs(const struct assembly *a, struct model_input *inputs)
{
    size_t n = 0;
    for (size_t i = 0; i < a->schema->n_features; i++)
        if (a->schema->features[i].cfg->training_only)
            inputs[n++] = make_input(a, i, a->tables->deep_table);
    return n;
}

/* [n_features] in the arena; NULL when out of memory. */
static const char **make_wide_names(struct arena *arena, const struct assembly *a)
{
    const char **names = arena_take(arena, a->schema->n_features, sizeof *names);
    for (size_t i = 0; names != NULL && i < a->schema->n_features; i++)
        if ((names[i] = arena_printf(arena, "wide/%s", a->schema->features[i].name)) ==
            NULL)
            return NULL;
    return names;
}

/* Last bias of a task. A later step of a joint block says how many of those who got to the step
 * before go on: the ratio of the rates, kept below 1 where all of them did. */
static double task_base(const struct assembly *a, size_t task)
{
    const struct settings *settings = a->settings;
    const struct sizes_cfg *steps = &settings->model.steps;
    double rate = fit_base(a->fit, task);
    for (size_t i = 1; graph_is_conditional(a->tables->graph, task) && i < steps->n; i++) {
        if (steps->v[i] != task) continue;
        rate /= fit_base(a->fit, steps->v[i - 1]);
        if (rate > 0.999) rate = 0.999;
    }
    return label_scale_undo(fit_label_scale(a->fit, task),
                            target_logit(settings->tasks[task].loss, rate));
}

static struct model_list_loss list_loss_of(const struct settings *s, size_t task)
{
    const struct negatives_cfg *sampling = &s->data.negatives;
    struct model_list_loss list = {.weight = s->tasks[task].list_weight,
                                   .negative_weight = 1,
                                   .missing_group = feature_missing_key()};
    for (size_t i = 0; i < sampling->decisive.n; i++)
        if (sampling->decisive.v[i] == task)
            list.negative_weight = (double)negatives_training_weight(sampling);
    return list;
}

static void fill_tasks(const struct assembly *a, struct model_task *tasks)
{
    for (size_t k = 0; k < a->settings->n_tasks; k++) {
        const struct task_cfg *t = &a->settings->tasks[k];
        tasks[k] = (struct model_task){.name = t->name,
                                       .loss = t->loss,
                                       .loss_parameter = loss_parameter(t),
                                       .weight = fit_task_weight(a->fit, k),
                                       .label_scale = fit_label_scale(a->fit, k),
                                       .usual_loss = label_rules_usual_loss(a->fit, k),
                                       .list = list_loss_of(a->settings, k),
                                       .tower = t->tower,
                                       .gate = t->gate,
                                       .own = t->own,
                                       .output = t->output,
                                       .retrieve = t->retrieve.given ? &t->retrieve : NULL,
                                       .base = task_base(a, k)};
    }
}

static enum status assemble(const struct assembly *a, struct arena *arena,
                            struct model **out, struct error *err)
{
    size_t n = 2 * a->schema->n_features + a->tables->n_task_inputs;
    struct model_input *inputs = arena_take(arena, n, sizeof *inputs);
    struct model_input *bias_inputs = arena_take(arena, n, sizeof *bias_inputs);
    struct model_task *tasks = arena_take(arena, a->settings->n_tasks, sizeof *tasks);
    const char **names = make_wide_names(arena, a);
    if (!inputs || !bias_inputs || !tasks || !names)
        return mem_error(err, "model", n * sizeof *inputs);
    struct graph_spec graph;
    TRY(assemble_graph_spec(arena, a->settings, a->schema, a->fit, &graph, err));
    fill_tasks(a, tasks);
    for (size_t k = 0; k < a->settings->n_tasks; k++)
        TRY(assemble_loss(arena, &a->settings->tasks[k], &tasks[k].formula, err));
    fill_inputs(a, inputs, names);
    TRY(fill_task_inputs(a, arena, inputs, err));
    struct model_spec spec = {.cfg = a->settings->model,
                              .features = graph.features,
                              .n_features = graph.n_features,
                              .default_dim = graph.default_dim,
                              .inputs = inputs,
                              .n_inputs = a->tables->n_inputs,
                              .bias_inputs = bias_inputs,
                              .n_bias_inputs = fill_bias_inputs(a, bias_inputs),
                              .tasks = tasks,
                              .n_tasks = a->settings->n_tasks,
                              .table_dim = a->tables->dim,
                              .n_tables = a->tables->n,
                              .n_dense = a->schema->n_dense,
                              .seed = a->settings->seed,
                              .bf16 = a->settings->train.precision == PRECISION_BF16 ? bf16_pick(NULL) : NULL,
                              .most_tensors = a->most_tensors};
    return model_create(&spec, out, err);
}

enum status assemble_model(const struct assembly *a, struct model **out, struct error *err)
{
    struct arena *arena;
    TRY(arena_create(&arena, err));
    enum status st = assemble(a, arena, out, err);
    arena_destroy(arena);
    return st;
}

struct written_loss {
    const struct loss_formula *formula;
    enum loss_kind kind;
};

static double slope_of_formula(const void *arg, double z, double target)
{
    const struct written_loss *loss = arg;
    const bool is_log = loss_entries[loss->kind]->link == LINK_EXPM1;
    double slope;
    loss_formula_value(loss->formula, loss->kind, z,
                       is_log ? target_value(loss->kind, target, 0) : target, &slope);
    return slope;
}

static enum status scale_formulas(const struct settings *s, struct fit *fit, struct error *err)
{
    struct arena *arena;
    enum status st = ST_OK;
    TRY(arena_create(&arena, err));
    for (size_t k = 0; k < s->n_tasks && st == ST_OK; k++) {
        struct written_loss loss = {.kind = s->tasks[k].loss};
        st = assemble_loss(arena, &s->tasks[k], &loss.formula, err);
        if (st == ST_OK && loss.formula) label_rules_decide(fit, k, slope_of_formula, &loss);
    }
    arena_destroy(arena);
    return st;
}

/* A linear model has separate weights for each task, so no task can drown another. */
static bool has_network(const struct graph *g)
{
    for (size_t i = 0; i < g->n_features; i++)
        if (g->uses[i] & USE_VALUE) return true;
    return false;
}

/* A number that blocks bring into an output without learnt weights is meant in its own unit. */
static enum status keep_units_of_terms(const struct graph *g, struct fit *fit, struct error *err)
{
    const struct schema *schema = fit->schema;
    bool *is_term = mem_zeroed(g->n_blocks + 1, sizeof *is_term);
    if (!is_term) return mem_error(err, "model", g->n_blocks);
    graph_mark_terms(g, is_term);
    for (size_t i = 0; i < g->n_features; i++)
        for (size_t k = 0; is_term[i] && k < schema->n_features; k++)
            if (schema->features[k].kind == FEATURE_DENSE && !strcmp(schema->features[k].name, g->features[i].name))
                open_numbers_unscale(fit, k);
    mem_free(is_term);
    return ST_OK;
}

enum status assemble_settle_units(const struct settings *s, const struct graph *g, struct fit *fit,
                                  struct error *err)
{
    TRY(scale_formulas(s, fit, err));
    TRY(keep_units_of_terms(g, fit, err));
    for (size_t k = 0; k < g->n_tasks; k++)
        if (graph_fixes_unit(g, k)) fit_set_label_scale(fit, k, (struct label_scale){0});
    if (has_network(g)) task_boost_decide(fit);
    return fit_relist(fit, err);
}
