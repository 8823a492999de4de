/* From a request's keys and numbers to the inputs of layer 1. */
#include <math.h>
#include <string.h>

#include "data/feature/feature.h"
#include "model/assemble/tables.h"
#include "serve/export/onnx/onnx_impl.h"
#include "serve/infer/sent_vectors.h"

const char *onnx_int(struct onnx_graph *g, int64_t v)
{
    return onnx_ints(g->o, 0, &v);
}

const char *onnx_number(struct onnx_graph *g, float v)
{
    return onnx_floats(g->o, 0, 0, 0, &v);
}

const char *onnx_cast(struct onnx_graph *g, const char *value, int type)
{
    struct buffer a = {0};
    onnx_attribute_int(&a, "to", type);
    return onnx_node(g->o, "Cast", NULL, &a, value, NULL);
}

const char *onnx_range(struct onnx_graph *g, size_t n)
{
    return ONNX_NODE(g, "Range", onnx_int(g, 0), onnx_int(g, (int64_t)n), onnx_int(g, 1));
}

const char *onnx_concat(struct onnx_graph *g, int axis, const char *a, const char *b)
{
    struct buffer along = {0};
    onnx_attribute_int(&along, "axis", axis);
    return onnx_node(g->o, "Concat", NULL, &along, a, b, NULL);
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

const char *onnx_encode(struct onnx_graph *g, const char *keys, const int64_t *from, size_t n, int64_t absent)
{
    struct buffer a = {0};
    if (!n) /* LabelEncoder needs at least one key */
        return ONNX_NODE(g, "Expand", onnx_int(g, absent), ONNX_NODE(g, "Shape", keys));
    int64_t *to = mem_array(n, sizeof *to);
    const char *inputs[] = {keys};
    if (!to) {
        g->o->failed = true;
        return keys;
    }
    for (size_t i = 0; i < n; i++) to[i] = (int64_t)i;
    onnx_attribute_ints(&a, "keys_int64s", from, n);
    onnx_attribute_ints(&a, "values_int64s", to, n);
    onnx_attribute_int(&a, "default_int64", absent);
    mem_free(to);
    return onnx_node_of(g->o, "LabelEncoder", "ai.onnx.ml", NULL, &a, inputs, 1);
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

/* The example of each item of values [items, width], as int64 [items]. That of item j is the number of lists
 * that end at or before j. */
static const char *examples_of(struct onnx_graph *g, const struct onnx_lists *l, const char *values)
{
    const char *positions = ONNX_NODE(g, "Add", slice(g, shape_of(g, values), 0, 1), onnx_int(g, 1));
    const char *ended = scatter_add(g, expand(g, onnx_int(g, 0), positions), l->ends,
                                    expand(g, onnx_int(g, 1), shape_of(g, l->ends)));
    return slice(g, ONNX_NODE(g, "CumSum", ended, onnx_int(g, 0)), 0, -1);
}

/* From values [items, width] to their sum in each list, [batch, width]. */
static const char *list_sums(struct onnx_graph *g, const struct onnx_lists *l, const char *values, size_t width)
{
    const char *example = unsqueeze(g, examples_of(g, l, values), g->axis1);
    const char *shape = onnx_concat(g, 0, shape_of(g, l->ends), ONNX_INTS(g, (int64_t)width));
    return scatter_add(g, expand(g, onnx_number(g, 0), shape), expand(g, example, shape_of(g, values)), values);
}

struct trace_list onnx_trace_list(void *graph, size_t input, op_value x)
{
    struct onnx_graph *g = graph;
    const struct onnx_lists *l = &g->lists[input];
    return (struct trace_list){.items = onnx_own_columns(g, l->items, input),
                               .weighted = onnx_own_columns(g, l->rows, input),
                               .spread = ONNX_NODE(g, "Gather", x, examples_of(g, l, l->items))};
}

op_value onnx_trace_list_sums(void *graph, size_t input, op_value x)
{
    struct onnx_graph *g = graph;
    return list_sums(g, &g->lists[input], x, g->model->inputs[input].width);
}

/* What the sum of each list is divided by, [batch, 1]. weights: [items, 1], or NULL. */
static const char *divisor(struct onnx_graph *g, enum pool pool, const struct onnx_lists *l, const char *weights)
{
    struct onnx *o = g->o;
    if (weights && pool == POOL_SQRTN) weights = onnx_node(o, "Mul", NULL, NULL, weights, weights, NULL);
    const char *total =
        weights ? list_sums(g, l, weights, 1)
                : unsqueeze(g, onnx_cast(g, ONNX_NODE(g, "Sub", l->ends, l->starts), ONNX_FLOAT), g->axis1);
    const char *some = onnx_node(o, "Greater", NULL, NULL, total, onnx_number(g, 0), NULL);
    total = onnx_node(o, "Where", NULL, NULL, some, total, onnx_number(g, 1), NULL);
    return pool == POOL_SQRTN ? onnx_node(o, "Sqrt", NULL, NULL, total, NULL) : total;
}

/* Gives the items their weights [items], as item_weights.h says. */
static void weigh(struct onnx_graph *g, enum pool kind, struct onnx_lists *l, const char *weights)
{
    weights = unsqueeze(g, weights, g->axis1);
    if (kind == POOL_MEAN || kind == POOL_SQRTN) {
        weights = ONNX_NODE(g, "Relu", weights);
        l->divisor = divisor(g, kind, l, weights);
    }
    l->rows = ONNX_NODE(g, "Mul", l->rows, weights);
}

static const char *pool(struct onnx_graph *g, enum pool kind, const struct onnx_lists *l, size_t width)
{
    const char *sum = list_sums(g, l, l->rows, width);
    if (kind == POOL_SUM) return sum;
    return ONNX_NODE(g, "Div", sum, l->divisor ? l->divisor : divisor(g, kind, l, NULL));
}

static bool is_in_part(const struct net *net, size_t input, bool as_items)
{
    for (const struct net_part *part = net->parts; part < net->parts + net->n_parts; part++)
        for (size_t i = 0; i < part->n_inputs; i++)
            if (part->inputs[i].input == input && (part->items.max_len > 0) == as_items) return true;
    return false;
}

bool onnx_reads_items(const struct mtps_model *m, size_t input)
{
    return model_input_attends(&m->model->inputs[input]) || is_in_part(&m->model->net, input, true);
}

static bool reads_pooled(const struct model *m, size_t input)
{
    if (model_input_attends(&m->inputs[input])) return false;
    return m->x_offset[input] != NET_NONE || m->inputs[input].direct || is_in_part(&m->net, input, false);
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
    const char *index = onnx_node(o, "ReduceSum", NULL, &keep, onnx_cast(g, below, ONNX_INT64), g->axis1, NULL);
    const char *missing = onnx_node(o, "Squeeze", NULL, NULL, is_nan(g, name), g->axis1, NULL);
    return onnx_node(o, "Where", NULL, NULL, missing, onnx_int(g, (int64_t)n), index, NULL);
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

/* Fills g->lists[input], and gives the pooled vectors, or NULL if nothing reads them. */
static const char *list_input(struct onnx_graph *g, size_t input, size_t i)
{
    const struct schema_feature *f = &g->m->schema->features[i];
    const struct model_input *in = &g->m->model->inputs[input];
    const size_t dim = g->m->tables.v[in->table].dim;
    const char *n = name_beside(g, f->name, "n"), *offsets = name_beside(g, f->name, "offsets");
    const char *weights = f->weighted ? name_beside(g, f->name, "weights") : NULL;
    bool first = !g->declared[i], has_keys = g->opt->tables;
    declare(g, i, f->name, has_keys ? ONNX_INT64 : ONNX_FLOAT, n, has_keys ? 0 : dim);
    if (first) onnx_input(g->o, offsets, "the offsets of feature", f->name, ONNX_INT64, "batch+1", 0);
    if (first && weights) onnx_input(g->o, weights, "the weights of feature", f->name, ONNX_FLOAT, n, 0);
    struct onnx_lists *l = &g->lists[input];
    l->starts = slice(g, offsets, 0, -1);
    l->ends = slice(g, offsets, 1, INT64_MAX);
    l->rows = l->items = has_keys ? g->rows[input] : f->name;
    if (weights) weigh(g, in->pool, l, weights);
    return reads_pooled(g->m->model, input) ? pool(g, in->pool, l, dim) : NULL;
}

/* Model input `input`, which reads feature i. */
static const char *id_input(struct onnx_graph *g, size_t input, size_t i)
{
    const struct schema_feature *f = &g->m->schema->features[i];
    const struct model_input *in = &g->m->model->inputs[input];
    const struct lookup *t = &g->m->tables.v[in->table];
    if (f->cfg->bucketize && !f->multi) return bucket(g, i, t);
    if (sent_vectors_takes_numbers(g->m, i) && input == g->m->kinds->deep_input[i]) {
        declare(g, i, f->name, ONNX_FLOAT, "batch", t->dim);
        return onnx_sent_vector(g, i, g->rows[input]);
    }
    if (g->opt->tables) {
        i = sent_vectors_key_feature(g->m, i);
        f = &g->m->schema->features[i];
    }
    if (f->multi && (g->opt->tables || onnx_reads_items(g->m, input))) return list_input(g, input, i);
    if (!g->opt->tables) {
        const char *what = in->own_feature ? "a task's own embedding of feature" : "the wide part of feature";
        onnx_input(g->o, in->name, strcmp(in->name, f->name) != 0 ? what : "feature", f->name, ONNX_FLOAT, "batch", t->dim);
        return in->name;
    }
    declare(g, i, f->name, ONNX_INT64, "batch", 0);
    return g->rows[input];
}

/* ---- levels and numbers ---- */

static const char *level_input(struct onnx_graph *g, size_t i)
{
    const struct schema_feature *f = &g->m->schema->features[i];
    declare(g, i, f->name, ONNX_INT64, "batch", 0);
    const size_t n = g->m->fit->n_levels[f->place];
    return onnx_encode(g, f->name, (const int64_t *)g->m->fit->levels[f->place], n, (int64_t)n);
}

const char *onnx_key_place(struct onnx_graph *g, size_t feature, const uint64_t *ids, size_t n_ids)
{
    const struct schema_feature *f = &g->m->schema->features[sent_vectors_key_feature(g->m, feature)];
    if (f->kind == FEATURE_ONE_HOT) return level_input(g, feature);
    if (f->cfg->bucketize) return bucket_index(g, feature);
    return onnx_encode(g, f->name, (const int64_t *)ids, n_ids, (int64_t)n_ids);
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
                              onnx_cast(g, f->name, ONNX_DOUBLE), NULL);
    for (size_t k = 0; k < columns->cfg->n_transforms; k++) x = transform(g, columns, f->width, k, x, scratch);
    if (!columns->has_range) return onnx_cast(g, x, ONNX_FLOAT);
    for (size_t j = 0; j < f->width; j++) scratch[j] = (double)columns[j].least;
    x = onnx_node(g->o, "Max", NULL, NULL, x, onnx_doubles(g->o, f->width, scratch), NULL);
    for (size_t j = 0; j < f->width; j++) scratch[j] = (double)columns[j].most;
    x = onnx_node(g->o, "Min", NULL, NULL, x, onnx_doubles(g->o, f->width, scratch), NULL);
    return onnx_cast(g, x, ONNX_FLOAT);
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
    for (size_t i = 0; i < g->m->kinds->n_task_inputs; i++) {
        const struct task_input *own = &g->m->kinds->task_inputs[i];
        g->of_all[own->input] = id_input(g, own->input, own->feature);
    }
}

const char *onnx_one_hot(struct onnx_graph *g, const char *index, size_t width)
{
    return onnx_cast(g, ONNX_NODE(g, "Equal", unsqueeze(g, index, g->axis1), onnx_range(g, width)), ONNX_FLOAT);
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
