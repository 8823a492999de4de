/* The model's calibration (model/assemble/calibration.h) and its factors on the odds as nodes of a graph. */
#include "common/config/rules/rules.h"
#include "data/feature/feature.h"
#include "model/assemble/factors.h"
#include "serve/export/onnx/onnx_impl.h"

static const char *unary(struct onnx_graph *g, const char *op, const char *a)
{
    return onnx_node(g->o, op, NULL, NULL, a, NULL);
}

static const char *binary(struct onnx_graph *g, const char *op, const char *a, const char *b)
{
    return onnx_node(g->o, op, NULL, NULL, a, b, NULL);
}

enum status onnx_check_calibration(const struct mtps_model *m, const struct onnx_options *opt, struct error *err)
{
    const struct calibration *c = m->calibration;
    if (!c || !c->n_segments || opt->tables) return ST_OK;
    const struct schema_feature *f = &m->schema->features[c->by];
    const struct rule_facts facts = {
        .has = {[TRAIT_TABLES_OUTSIDE] = true, [TRAIT_ID_CALIBRATION] = f->kind == FEATURE_ID && !f->cfg->bucketize}};
    return rules_check(RULES_EXPORTING, NULL, &facts, err);
}

/* Returns the logit of the mean score of an ensemble's members, [batch, 1]. */
static const char *mean_logit(struct onnx_graph *g, const char *const *z, size_t n_members)
{
    const char *yes = NULL, *no = NULL;
    if (n_members == 1) return z[0];
    for (size_t i = 0; i < n_members; i++) {
        const char *p = onnx_probability(g, z[i]);
        const char *q = onnx_probability(g, unary(g, "Neg", z[i]));
        yes = yes ? binary(g, "Add", yes, p) : p;
        no = no ? binary(g, "Add", no, q) : q;
    }
    return binary(g, "Sub", unary(g, "Log", yes), unary(g, "Log", no));
}

/* Returns the index of the calibration map for one value of the feature calibration.by. The graph knows n of its
 * values, which onnx_key_place() numbers from 0, and `i` is such a number. i = n stands for any other value, or a
 * missing one. */
static size_t map_of_place(const struct mtps_model *m, size_t i, size_t n)
{
    const struct calibration *c = m->calibration;
    const struct schema_feature *f = &m->schema->features[c->by];
    if (f->kind == FEATURE_ID && !f->cfg->bucketize) return i < n ? 1 + i : 0;
    if (i == n) return calibration_find(c, feature_missing_key());
    if (f->kind == FEATURE_ID) return calibration_find(c, feature_bucket_key(i));
    return calibration_find(c, calibration_level_key(m->fit, f->place, (uint32_t)i));
}

/* Returns the index of each row's calibration map, int64 [batch], or a scalar. */
static const char *map_index(struct onnx_graph *g)
{
    const struct calibration *c = g->m->calibration;
    if (!c->n_segments) return onnx_ints(g->o, 0, &(int64_t){0});
    const struct schema_feature *f = &g->m->schema->features[c->by];
    size_t n = f->cfg->bucketize ? f->cfg->bucketize : c->n_segments;
    if (f->kind == FEATURE_ONE_HOT) n = fit_levels(g->m->fit, f->place);
    int64_t *maps = arena_take(g->o->arena, n + 1, sizeof *maps);
    g->o->failed |= !maps;
    if (!maps) return "";
    for (size_t i = 0; i <= n; i++) maps[i] = (int64_t)map_of_place(g->m, i, n);
    const char *place = onnx_key_place(g, c->by, c->segments, c->n_segments);
    return binary(g, "Gather", onnx_ints(g->o, n + 1, maps), place);
}

/* Adds ONNX nodes that calibrate the logit z, by adding a shift to it. The calibration map has a shift for each
 * whole logit (a knot), and interpolates linearly between them. The graph computes that as a weighted sum over all
 * knots, with the weights max(0, 1 - |z - knot|). */
static const char *shifted(struct onnx_graph *g, size_t task, const char *map, const char *z)
{
    const struct calibration *c = g->m->calibration;
    float knots[CALIBRATION_KNOTS];
    for (size_t j = 0; j < CALIBRATION_KNOTS; j++) knots[j] = (float)j - CALIBRATION_REACH;
    const char *within = onnx_node(g->o, "Clip", NULL, NULL, z, onnx_number(g, -CALIBRATION_REACH),
                                   onnx_number(g, CALIBRATION_REACH), NULL);
    const char *offsets = binary(g, "Sub", within, onnx_floats(g->o, CALIBRATION_KNOTS, 0, 0, knots));
    const char *weights = unary(g, "Relu", binary(g, "Sub", onnx_number(g, 1), unary(g, "Abs", offsets)));
    const char *table =
        onnx_floats(g->o, 1 + c->n_segments, CALIBRATION_KNOTS, CALIBRATION_KNOTS, (const float *)c->maps[task]);
    const char *terms = binary(g, "Mul", weights, binary(g, "Gather", table, map));
    return binary(g, "Add", z, binary(g, "ReduceSum", terms, g->axis1));
}

/* Does what factors_shift() does. */
static void apply_factors(struct onnx_graph *g, const char *const *logits, size_t n_members, const char **values)
{
    const struct factors *f = g->m->factors;
    const struct settings *s = g->m->settings;
    const char *before = NULL, *moved = NULL; /* the logit of the step before, without and with its factor */
    for (size_t k = 0; k < s->n_tasks; k++) {
        if (!factors_move(f, g->m->calibration, k) || funnel_step(s, k) != SIZE_MAX) continue;
        const char *z = mean_logit(g, logits + k * n_members, n_members);
        values[k] = onnx_probability(g, binary(g, "Add", z, onnx_number(g, f->shift[k])));
    }
    for (size_t i = 0; f->has_shift && i < s->model.steps.n; i++) {
        const size_t k = s->model.steps.v[i];
        const char *z = mean_logit(g, logits + k * n_members, n_members), *result = z;
        if (factors_move(f, g->m->calibration, k)) {
            result = binary(g, "Add", z, onnx_number(g, f->shift[k]));
            if (i)
                result =
                    binary(g, "Min", result, binary(g, "Add", moved, unary(g, "Relu", binary(g, "Sub", z, before))));
            values[k] = onnx_probability(g, result);
        }
        before = z;
        moved = result;
    }
}

void onnx_calibrate(struct onnx_graph *g, const char **logits, size_t n_members, const char **values)
{
    const struct calibration *c = g->m->calibration;
    const struct settings *s = g->m->settings;
    apply_factors(g, logits, n_members, values);
    if (!c) return;
    const char *map = map_index(g);
    for (size_t k = 0; k < s->n_tasks; k++) {
        const char **z = &logits[k * n_members];
        if (c->maps[k]) *z = shifted(g, k, map, mean_logit(g, z, n_members));
        if (c->maps[k]) values[k] = onnx_probability(g, *z);
    }
    for (size_t i = 1; i < s->model.steps.n; i++) {
        size_t k = s->model.steps.v[i], before = s->model.steps.v[i - 1];
        if (c->maps[k]) values[k] = binary(g, "Min", values[k], values[before]);
    }
}
