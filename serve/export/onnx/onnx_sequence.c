/* Sequences in a graph. Every row has room for max_len items, as in model/sequence/sequence.h, so
 * the items that do not exist are computed too, and masked. */
#include <math.h>

#include "serve/export/onnx/onnx_impl.h"

const char *onnx_sequence(struct onnx_graph *g, const struct onnx_lists *l, struct net_items items, const char **length)
{
    const char *starts = ONNX_NODE(g, "Unsqueeze", l->starts, g->axis1);
    const char *ends = ONNX_NODE(g, "Unsqueeze", l->ends, g->axis1);
    const char *n = ONNX_NODE(g, "Sub", ends, starts), *ages = onnx_range(g, items.max_len);
    const char *places = items.newest_first ? ONNX_NODE(g, "Add", starts, ages)
                                            : ONNX_NODE(g, "Sub", ONNX_NODE(g, "Sub", ends, onnx_int(g, 1)), ages);
    /* Positions beyond the end of an example's list get the index -1. That selects a row of zeros, which is appended
     * to the items' embeddings. */
    places = ONNX_NODE(g, "Where", ONNX_NODE(g, "Less", ages, n), places, onnx_int(g, -1));
    const char *zeros = ONNX_NODE(g, "Pad", l->rows, ONNX_INTS(g, 0, 0, 1, 0));
    const char *x = ONNX_NODE(g, "Flatten", ONNX_NODE(g, "Gather", zeros, places));
    *length = ONNX_NODE(g, "Min", onnx_cast(g, n, ONNX_FLOAT), onnx_number(g, (float)items.max_len));
    return l->divisor ? ONNX_NODE(g, "Div", x, l->divisor) : x;
}

/* Pads n items with zeros, and reshapes them to [rows, padded, width]. A 0 in the shape of a Reshape keeps that
 * dimension. */
op_value onnx_trace_items(void *graph, op_value x, size_t n, size_t width, size_t padded)
{
    struct onnx_graph *g = graph;
    if (padded > n) x = ONNX_NODE(g, "Pad", x, ONNX_INTS(g, 0, 0, 0, (int64_t)((padded - n) * width)));
    return ONNX_NODE(g, "Reshape", x, ONNX_INTS(g, 0, (int64_t)padded, (int64_t)width));
}

/* Whether each item exists, as bool [rows, n]. */
static const char *exists(struct onnx_graph *g, const char *length, size_t n)
{
    return ONNX_NODE(g, "Less", onnx_range(g, n), onnx_cast(g, length, ONNX_INT64));
}

op_value onnx_trace_mask(void *graph, op_value length, size_t n)
{
    struct onnx_graph *g = graph;
    return onnx_trace_items(g, onnx_cast(g, exists(g, length, n), ONNX_FLOAT), n, 1, n);
}

/* ---- attention ---- */

static const char *transpose(struct onnx_graph *g, const char *x, const int64_t order[4])
{
    struct buffer a = {0};
    onnx_attribute_ints(&a, "perm", order, 4);
    return onnx_node(g->o, "Transpose", NULL, &a, x, NULL);
}

/* Returns the attention mask: whether a query sees a key. It broadcasts to [rows, heads, queries, keys]. */
static const char *visible(struct onnx_graph *g, const struct trace_heads *h)
{
    const char *keys = ONNX_NODE(g, "Unsqueeze", exists(g, h->length, h->n_keys), ONNX_INTS(g, 1, 2));
    if (!h->causal) return keys;
    const char *queries = ONNX_NODE(g, "Unsqueeze", onnx_range(g, h->n_queries), g->axis1);
    return ONNX_NODE(g, "And", keys, ONNX_NODE(g, "LessOrEqual", queries, onnx_range(g, h->n_keys)));
}

op_value onnx_trace_heads(void *graph, const struct trace_heads *h)
{
    /* With -infinity, a query that sees no key would get NaN, which no mask removes. */
    static const float HIDDEN = -1e30f;
    static const int64_t heads_first[] = {0, 2, 1, 3}, items_last[] = {0, 2, 3, 1};
    struct onnx_graph *g = graph;
    const size_t dim = h->width / h->n_heads;
    const char *by_head = ONNX_INTS(g, 0, 0, (int64_t)h->n_heads, (int64_t)dim);
    const char *q = ONNX_NODE(g, "Mul", h->q, onnx_number(g, 1 / sqrtf((float)dim)));
    q = transpose(g, ONNX_NODE(g, "Reshape", q, by_head), heads_first);
    const char *k = transpose(g, ONNX_NODE(g, "Reshape", h->k, by_head), items_last);
    const char *v = transpose(g, ONNX_NODE(g, "Reshape", h->v, by_head), heads_first);
    const char *mask = ONNX_NODE(g, "Where", visible(g, h), onnx_number(g, 0), onnx_number(g, HIDDEN));
    const char *weights = ONNX_NODE(g, "Softmax", ONNX_NODE(g, "Add", ONNX_NODE(g, "MatMul", q, k), mask));
    const char *y = transpose(g, ONNX_NODE(g, "MatMul", weights, v), heads_first);
    return ONNX_NODE(g, "Reshape", y, ONNX_INTS(g, 0, 0, (int64_t)h->width));
}
