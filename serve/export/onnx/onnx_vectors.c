/* Graph nodes that turn a vector sent as an input into an embedding row, as vector_sent_to_row() does. */
#include "serve/export/onnx/onnx_impl.h"
#include "serve/infer/sent_vectors.h"

/* Reduces flags, bool [batch, dim], to whether all of a row's are set, bool [batch, 1]. */
static const char *all_of(struct onnx_graph *g, const char *flags)
{
    return onnx_cast(g, ONNX_NODE(g, "ReduceMin", onnx_cast(g, flags, ONNX_FLOAT), g->axis1), ONNX_BOOL);
}

static const char *center(struct onnx_graph *g, const char *x, const char *mean)
{
    const char *zero = onnx_number(g, 0);
    const char *d = ONNX_NODE(g, "Sub", onnx_cast(g, x, ONNX_DOUBLE), onnx_cast(g, mean, ONNX_DOUBLE));
    const char *length = ONNX_NODE(g, "Sqrt", ONNX_NODE(g, "ReduceSumSquare", d, g->axis1));
    length = ONNX_NODE(g, "Max", length, onnx_doubles(g->o, 0, &(const double){1e-300}));
    return ONNX_NODE(g, "Where", all_of(g, ONNX_NODE(g, "Equal", x, zero)), zero,
                     onnx_cast(g, ONNX_NODE(g, "Div", d, length), ONNX_FLOAT));
}

const char *onnx_sent_vector(struct onnx_graph *g, size_t feature, const char *stored)
{
    const struct schema_feature *f = &g->m->schema->features[feature];
    const struct table_cfg *cfg = g->m->schema->tables[f->table];
    float *numbers = arena_take(g->o->arena, cfg->dim, sizeof *numbers);
    if (!numbers || sent_vectors_mean(g->m, feature, numbers, NULL) != ST_OK) {
        g->o->failed = true;
        return f->name;
    }
    const char *mean = onnx_floats(g->o, 1, cfg->dim, cfg->dim, numbers);
    const char *is_missing = ONNX_NODE(g, "IsNaN", f->name);
    const char *x = ONNX_NODE(g, "Where", is_missing, mean, f->name);
    if (cfg->center) x = center(g, x, mean);
    if (cfg->dtype == ROWS_BF16) x = onnx_cast(g, onnx_cast(g, x, ONNX_BFLOAT16), ONNX_FLOAT);
    return stored ? ONNX_NODE(g, "Where", all_of(g, is_missing), stored, x) : x;
}
