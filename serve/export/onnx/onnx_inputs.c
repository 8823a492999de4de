/* From a request's keys and numbers to the inputs of layer 1. */
#include <math.h>
#include <string.h>

#include "data/feature/feature.h"
#include "model/assemble/tables.h"
#include "serve/export/onnx/onnx_impl.h"

static const char *int_scalar(struct onnx_graph *g, int64_t v)
{
    return onnx_ints(g->o, 0, &v);
}

const char *onnx_number(struct onnx_graph *g, float v)
{
    return onnx_floats(g->o, 0, 0, 0, &v);
}

static const char *cast(struct onnx_graph *g, const char *value, int type)
{
    struct buffer a = {0};
    onnx_attribute_int(&a, "to", type);
    return onnx_node(g->o, "Cast", NULL, &a, value, NULL);
}

static const char *unsqueeze(struct onnx_graph *g, const char *value, const char *axis)
{
    return onnx_node(g->o, "Unsqueeze", NULL, NULL, value, axis, NULL);
}

static const char *gather(struct onnx_graph *g, const char *rows, const char *index)
{
    return onnx_node(g->o, "Gather", NULL, NULL, rows, index, NULL);
}

const char *onnx_columns(struct onnx_graph *g, const char *value, size_t first, size_t end)
{
    int64_t a = (int64_t)first, b = (int64_t)end;
    return onnx_node(g->o, "Slice", NULL, NULL, value, onnx_ints(g->o, 1, &a), onnx_ints(g->o, 1, &b), g->axis1,
                     NULL);
}

/* The feature's input, once for all that read it. */
static void declare(struct onnx_graph *g, size_t feature, const char *name, int type, const char *batch, size_t cols)
{
    if (!g->declared[feature]) onnx_input(g->o, name, "feature", name, type, batch, cols);
    g->declared[feature] = true;
}

/* ---- ids ---- */

/* Key -> number of its row; n for a key that has none. */
static const char *encode(struct onnx_graph *g, const char *keys, const int64_t *from, size_t n)
{
    struct buffer a = {0};
    if (!n) /* LabelEncoder needs at least one key */
        return onnx_node(g->o, "Mul", NULL, NULL, keys, int_scalar(g, 0), NULL);
    int64_t *to = mem_array(n, sizeof *to);
    const char *inputs[] = {keys};
    if (!to) {
        g->o->failed = true;
        return keys;
    }
    for (size_t i = 0; i < n; i++) to[i] = (int64_t)i;
    onnx_attribute_ints(&a, "keys_int64s", from, n);
    onnx_attribute_ints(&a, "values_int64s", to, n);
    onnx_attribute_int(&a, "default_int64", (int64_t)n);
    mem_free(to);
    return onnx_node_of(g->o, "LabelEncoder", "ai.onnx.ml", NULL, &a, inputs, 1);
}

/* A table with a row of zeros behind the others. */
static const char *table_rows(struct onnx_graph *g, const struct lookup *t)
{
    float *rows = mem_zeroed((t->keys.n + 1) * t->dim, sizeof *rows);
    if (!rows) {
        g->o->failed = true;
        return "";
    }
    if (t->keys.n) memcpy(rows, t->rows, t->keys.n * t->dim * sizeof *rows);
    const char *name = onnx_floats(g->o, t->keys.n + 1, t->dim, t->dim, rows);
    mem_free(rows);
    return name;
}

static const char *rows_of_keys(struct onnx_graph *g, const struct lookup *t, const char *keys)
{
    return gather(g, table_rows(g, t), encode(g, keys, (const int64_t *)t->keys.keys, t->keys.n));
}

/* ---- lists ---- */

/* value[first:end] along the first axis; a negative end counts from the back. */
static const char *slice(struct onnx_graph *g, const char *value, int64_t first, int64_t end)
{
    return onnx_node(g->o, "Slice", NULL, NULL, value, onnx_ints(g->o, 1, &first), onnx_ints(g->o, 1, &end), g->zero,
                     NULL);
}

static const char *shape_of(struct onnx_graph *g, const char *value)
{
    return onnx_node(g->o, "Shape", NULL, NULL, value, NULL);
}

static const char *expand(struct onnx_graph *g, const char *value, const char *shape)
{
    return onnx_node(g->o, "Expand", NULL, NULL, value, shape, NULL);
}

/* to[index[j]] += values[j] along the first axis. Indices repeat, which rules out ScatterND: ONNX Runtime
 * splits its updates among threads without a lock. ScatterElements adds along its axis in order. */
static const char *scatter_add(struct onnx_graph *g, const char *to, const char *index, const char *values)
{
    struct buffer add = {0};
    onnx_attribute_text(&add, "reduction", "add");
    return onnx_node(g->o, "ScatterElements", NULL, &add, to, index, values, NULL);
}

/* The lists of one feature in a batch. Every tensor is linear in the number of items. */
struct lists {
    const char *starts, *ends; /* int64 [batch] */
    const char *example;       /* int64 [items, 1]: the example of each item */
};

/* The example of item j is the number of lists that end at or before j. */
static struct lists lists_of(struct onnx_graph *g, const char *keys, const char *offsets)
{
    struct lists l = {.starts = slice(g, offsets, 0, -1), .ends = slice(g, offsets, 1, INT64_MAX)};
    const char *positions = onnx_node(g->o, "Add", NULL, NULL, shape_of(g, keys), int_scalar(g, 1), NULL);
    const char *ended = scatter_add(g, expand(g, int_scalar(g, 0), positions), l.ends,
                                    expand(g, int_scalar(g, 1), shape_of(g, l.ends)));
    const char *example = onnx_node(g->o, "CumSum", NULL, NULL, ended, int_scalar(g, 0), NULL);
    l.example = unsqueeze(g, slice(g, example, 0, -1), g->axis1);
    return l;
}

/* From values [items, width] to their sum in each list, [batch, width]. */
static const char *list_sums(struct onnx_graph *g, const struct lists *l, const char *values, size_t width)
{
    struct buffer axis = {0};
    int64_t columns = (int64_t)width;
    onnx_attribute_int(&axis, "axis", 0);
    const char *shape = onnx_node(g->o, "Concat", NULL, &axis, shape_of(g, l->ends), onnx_ints(g->o, 1, &columns), NULL);
    return scatter_add(g, expand(g, onnx_number(g, 0), shape), expand(g, l->example, shape_of(g, values)), values);
}

/* What the sum of each list is divided by, [batch, 1]. weights: [items, 1], or NULL. */
static const char *divisor(struct onnx_graph *g, enum pool pool, const struct lists *l, const char *weights)
{
    struct onnx *o = g->o;
    if (weights && pool == POOL_SQRTN) weights = onnx_node(o, "Mul", NULL, NULL, weights, weights, NULL);
    const char *total =
        weights ? list_sums(g, l, weights, 1)
                : unsqueeze(g, cast(g, onnx_node(o, "Sub", NULL, NULL, l->ends, l->starts, NULL), ONNX_FLOAT), g->axis1);
    const char *some = onnx_node(o, "Greater", NULL, NULL, total, onnx_number(g, 0), NULL);
    total = onnx_node(o, "Where", NULL, NULL, some, total, onnx_number(g, 1), NULL);
    return pool == POOL_SQRTN ? onnx_node(o, "Sqrt", NULL, NULL, total, NULL) : total;
}

/* From embedding rows [items, width] to [batch, width]. weights: [items] (item_weights.h), or NULL. */
static const char *pool(struct onnx_graph *g, enum pool kind, const struct lists *l, const char *rows, size_t width,
                        const char *weights)
{
    struct onnx *o = g->o;
    if (weights && kind != POOL_SUM) weights = onnx_node(o, "Relu", NULL, NULL, weights, NULL);
    if (weights) weights = unsqueeze(g, weights, g->axis1);
    if (weights) rows = onnx_node(o, "Mul", NULL, NULL, rows, weights, NULL);
    const char *sum = list_sums(g, l, rows, width);
    return kind == POOL_SUM ? sum : onnx_node(o, "Div", NULL, NULL, sum, divisor(g, kind, l, weights), NULL);
}

/* ---- buckets ---- */

/* Rows of the buckets, then of a missing number, then zeros never asked for. */
static const char *bucket_rows(struct onnx_graph *g, size_t feature, const struct lookup *t)
{
    size_t n = g->m->features[feature].kind == MTPS_FEATURE_NUMBERS
                   ? g->m->schema->features[feature].cfg->bucketize
                   : 0;
    float *rows = mem_zeroed((n + 1) * t->dim, sizeof *rows);
    const char *name = "";
    if (rows) {
        for (size_t b = 0; b <= n; b++) {
            uint64_t key = b < n ? feature_bucket_key(b) : feature_missing_key();
            size_t place;
            lookup_places(&(struct lookup_request){t, &key, 1, &place}, 1);
            float *to = rows + b * t->dim;
            const float *row = lookup_row(t, key, place, to);
            if (row != to) memcpy(to, row, t->dim * sizeof *to);
        }
        name = onnx_floats(g->o, n + 1, t->dim, t->dim, rows);
    } else {
        g->o->failed = true;
    }
    mem_free(rows);
    return name;
}

static const char *is_nan(struct onnx_graph *g, const char *value)
{
    return onnx_node(g->o, "IsNaN", NULL, NULL, value, NULL);
}

/* The number of buckets stands for a missing number. */
static const char *bucket_index(struct onnx_graph *g, size_t feature)
{
    struct onnx *o = g->o;
    const char *name = g->m->schema->features[feature].name;
    size_t n = g->m->schema->features[feature].cfg->bucketize;
    declare(g, feature, name, ONNX_FLOAT, "batch", 1);
    const char *borders = onnx_floats(o, n - 1, 0, 0, g->m->fit->borders[feature]);
    struct buffer keep = {0};
    onnx_attribute_int(&keep, "keepdims", 0);
    const char *below = onnx_node(o, "LessOrEqual", NULL, NULL, borders, name, NULL);
    const char *index = onnx_node(o, "ReduceSum", NULL, &keep, cast(g, below, ONNX_INT64), g->axis1, NULL);
    const char *missing = onnx_node(o, "Squeeze", NULL, NULL, is_nan(g, name), g->axis1, NULL);
    return onnx_node(o, "Where", NULL, NULL, missing, int_scalar(g, (int64_t)n), index, NULL);
}

static const char *bucket(struct onnx_graph *g, size_t feature, const struct lookup *t)
{
    const char *index = bucket_index(g, feature);
    return gather(g, bucket_rows(g, feature, t), index);
}

/* NAME.offsets, NAME.weights */
static const char *name_beside(struct onnx_graph *g, const char *feature, const char *what)
{
    char *name = arena_printf(g->o->arena, "%s.%s", feature, what);
    if (!name) g->o->failed = true;
    return name ? name : "";
}

/* Model input `input`, which reads feature i. */
static const char *id_input(struct onnx_graph *g, size_t input, size_t i)
{
    const struct schema_feature *f = &g->m->schema->features[i];
    const struct model_input *in = &g->m->model->inputs[input];
    const struct lookup *t = &g->m->tables.v[in->table];
    if (g->m->features[i].kind == MTPS_FEATURE_NUMBERS) return bucket(g, i, t);
    if (!g->opt->tables) {
        bool wide = strcmp(in->name, f->name) != 0;
        onnx_input(g->o, in->name, wide ? "the wide part of feature" : "feature", f->name, ONNX_FLOAT, "batch", t->dim);
        return in->name;
    }
    if (!f->multi) {
        declare(g, i, f->name, ONNX_INT64, "batch", 0);
        return rows_of_keys(g, t, f->name);
    }
    char *n = arena_printf(g->o->arena, "%s.n", f->name);
    const char *offsets = name_beside(g, f->name, "offsets");
    const char *weights = f->weighted ? name_beside(g, f->name, "weights") : NULL;
    bool first = !g->declared[i];
    declare(g, i, f->name, ONNX_INT64, n ? n : "n", 0);
    if (first) onnx_input(g->o, offsets, "the offsets of feature", f->name, ONNX_INT64, "batch+1", 0);
    if (first && weights) onnx_input(g->o, weights, "the weights of feature", f->name, ONNX_FLOAT, n ? n : "n", 0);
    struct lists lists = lists_of(g, f->name, offsets);
    return pool(g, in->pool, &lists, rows_of_keys(g, t, f->name), t->dim, weights);
}

/* ---- levels and numbers ---- */

static const char *level_input(struct onnx_graph *g, size_t i)
{
    const struct schema_feature *f = &g->m->schema->features[i];
    declare(g, i, f->name, ONNX_INT64, "batch", 0);
    return encode(g, f->name, (const int64_t *)g->m->fit->levels[f->place], g->m->fit->n_levels[f->place]);
}

const char *onnx_key_place(struct onnx_graph *g, size_t feature, const uint64_t *ids, size_t n_ids)
{
    const struct schema_feature *f = &g->m->schema->features[feature];
    if (f->kind == FEATURE_ONE_HOT) return level_input(g, feature);
    return f->cfg->bucketize ? bucket_index(g, feature) : encode(g, f->name, (const int64_t *)ids, n_ids);
}

/* Step i of the transforms of x [batch, width]. The columns share their steps, but not their statistics.
 * scratch: [width]. */
static const char *transform(struct onnx_graph *g, const struct fit_column *columns, size_t width, size_t i,
                             const char *x, double *scratch)
{
    struct onnx *o = g->o;
    const struct transform_cfg *t = &columns->cfg->transform[i];
    double one = 1, lowest = -1 + 0x1p-53;
    switch (t->kind) {
    case TRANSFORM_LOG1P:
        x = onnx_node(o, "Max", NULL, NULL, x, onnx_doubles(o, 0, &lowest), NULL);
        return onnx_node(o, "Log", NULL, NULL, onnx_node(o, "Add", NULL, NULL, x, onnx_doubles(o, 0, &one), NULL), NULL);
    case TRANSFORM_STANDARDIZE:
    case TRANSFORM_MINMAX:
        for (size_t j = 0; j < width; j++) scratch[j] = columns[j].stat[i][0];
        x = onnx_node(o, "Sub", NULL, NULL, x, onnx_doubles(o, width, scratch), NULL);
        for (size_t j = 0; j < width; j++) {
            double scale = columns[j].stat[i][1] - (t->kind == TRANSFORM_MINMAX ? columns[j].stat[i][0] : 0);
            scratch[j] = scale > 0 ? scale : 1;
        }
        return onnx_node(o, "Div", NULL, NULL, x, onnx_doubles(o, width, scratch), NULL);
    case TRANSFORM_CLIP:
        x = onnx_node(o, "Max", NULL, NULL, x, onnx_doubles(o, 0, &t->low), NULL);
        return onnx_node(o, "Min", NULL, NULL, x, onnx_doubles(o, 0, &t->high), NULL);
    }
    return x;
}

/* In double, as training does it. */
static const char *number_input(struct onnx_graph *g, size_t i)
{
    const struct schema_feature *f = &g->m->schema->features[i];
    const struct fit_column *columns = &g->m->fit->columns[f->place];
    declare(g, i, f->name, ONNX_FLOAT, "batch", f->width);
    double *scratch = arena_take(g->o->arena, f->width, sizeof *scratch);
    if (!scratch) {
        g->o->failed = true;
        return f->name;
    }
    for (size_t j = 0; j < f->width; j++) scratch[j] = columns[j].default_value;
    const char *x = onnx_node(g->o, "Where", NULL, NULL, is_nan(g, f->name), onnx_doubles(g->o, f->width, scratch),
                              cast(g, f->name, ONNX_DOUBLE), NULL);
    for (size_t k = 0; k < columns->cfg->n_transforms; k++) x = transform(g, columns, f->width, k, x, scratch);
    return cast(g, x, ONNX_FLOAT);
}

static const char *make_input(struct onnx_graph *g, size_t input, size_t feature)
{
    switch (g->m->schema->features[feature].kind) {
    case FEATURE_ID:
        return id_input(g, input, feature);
    case FEATURE_ONE_HOT:
        return level_input(g, feature);
    case FEATURE_DENSE:
        break;
    }
    return number_input(g, feature);
}

/* The inputs of the file are in the order of the model's. */
void onnx_inputs(struct onnx_graph *g)
{
    const size_t *const places[] = {g->m->kinds->deep_input, g->m->kinds->wide_input};
    for (size_t part = 0; part < 2; part++)
        for (size_t i = 0; i < g->m->schema->n_features; i++) {
            size_t input = places[part][i];
            if (input != SIZE_MAX) g->of_all[input] = make_input(g, input, i);
        }
}

const char *onnx_one_hot(struct onnx_graph *g, const char *index, size_t width)
{
    const char *levels = onnx_node(g->o, "Range", NULL, NULL, int_scalar(g, 0), int_scalar(g, (int64_t)width),
                                   int_scalar(g, 1), NULL);
    return cast(g, onnx_node(g->o, "Equal", NULL, NULL, unsqueeze(g, index, g->axis1), levels, NULL), ONNX_FLOAT);
}

const char *onnx_product_of(struct onnx_graph *g, size_t input, const float *w, size_t n, size_t stride)
{
    const struct model_input *in = &g->model->inputs[input];
    if (in->kind != INPUT_ONE_HOT)
        return onnx_node(g->o, "MatMul", NULL, NULL, g->x[input], onnx_floats(g->o, in->width, n, stride, w), NULL);
    /* A level picks a row of w; none of them, zeros. */
    float *rows = mem_zeroed((in->width + 1) * n, sizeof *rows);
    if (!rows) {
        g->o->failed = true;
        return "";
    }
    for (size_t r = 0; r < in->width; r++) memcpy(rows + r * n, w + r * stride, n * sizeof *rows);
    const char *value = gather(g, onnx_floats(g->o, in->width + 1, n, n, rows), g->x[input]);
    mem_free(rows);
    return value;
}
