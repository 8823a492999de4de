/* What an op computes, as a few kinds of steps over whole values: how others write it down
 * (serve/export/onnx/onnx.c). A value is [rows, n]; its name is that of whoever listens. Steps of two
 * values spread [rows, 1], and constants [n], over the other one. The items of a sequence are
 * [rows, n, width], and steps and products treat each item alike. */
#ifndef MTPS_MODEL_OPS_OP_TRACE_H
#define MTPS_MODEL_OPS_OP_TRACE_H

#include <stdbool.h>
#include <stddef.h>

enum op_step {
    STEP_ADD,
    STEP_SUB,
    STEP_MUL,
    STEP_DIV,
    STEP_MIN,
    STEP_MAX,
    STEP_JOIN,   /* side by side */
    STEP_MATMUL, /* [rows, in] by a matrix [in, out] */
    STEP_RELU, /* from here on of one value */
    STEP_SIGMOID,
    STEP_SQRT,
    STEP_LOG,
    STEP_TANH,
    STEP_GELU,
    STEP_SILU,
    STEP_FLATTEN, /* [rows, n, width] -> [rows, n * width] */
    STEP_ROW_SUM  /* [rows, n] -> [rows, 1], or [rows, n, width] -> [rows, 1, width] */
};

typedef const char *op_value;

/* Attention as in model/sequence/heads.h. A row without keys gives finite values. */
struct trace_heads {
    size_t width, n_heads, n_queries, n_keys;
    bool causal;
    op_value q, k, v; /* items */
    op_value length;  /* [rows, 1] the keys that exist */
};

/* The items of a list feature in all rows, one after the other. Each value is [items, width]. */
struct trace_list {
    op_value items;
    op_value weighted; /* times their own weights */
    op_value spread;   /* each item has the vector of its row */
};

struct op_trace {
    const float *params; /* the whole vector */
    void *arg;
    /* Columns [col, col + n) of a buffer, and giving them their value. */
    op_value (*read)(void *arg, size_t buf, size_t col, size_t n);
    void (*write)(void *arg, size_t buf, size_t col, size_t n, op_value value);
    /* x w + b: w [in, out] at params + w with row stride ldw; b NET_NONE: none. */
    op_value (*product)(void *arg, op_value x, size_t in, size_t out, size_t w, size_t ldw,
                        size_t b);
    op_value (*step)(void *arg, enum op_step step, op_value a, op_value b);
    op_value (*constant)(void *arg, size_t n, const float *v);
    /* The weights of `product` as a value [in, out], for steps that change them. */
    op_value (*matrix)(void *arg, size_t in, size_t out, size_t w, size_t ldw);
    /* The layer norm of model/layers/norm.h, with the places of its parameters. */
    op_value (*norm)(void *arg, op_value x, size_t width, size_t gain, size_t bias);
    /* From [rows, n * width] to [rows, padded, width], with zeros after the n items. */
    op_value (*items)(void *arg, op_value x, size_t n, size_t width, size_t padded);
    /* From lengths [rows, 1] to [rows, n, 1], which is 1 where an item exists and else 0. */
    op_value (*mask)(void *arg, op_value length, size_t n);
    op_value (*heads)(void *arg, const struct trace_heads *h);
    /* The list that is model.inputs[input], with x [rows, width] spread over its items. */
    struct trace_list (*list)(void *arg, size_t input, op_value x);
    /* From [items, width] of that list to the sum for each row. */
    op_value (*list_sums)(void *arg, size_t input, op_value x);
};

/* One number. */
static inline op_value trace_number(const struct op_trace *t, float x)
{
    return t->constant(t->arg, 1, &x);
}
static inline op_value trace_step(const struct op_trace *t, enum op_step step, op_value a,
                                  op_value b)
{
    return t->step(t->arg, step, a, b);
}
/* <a, b> of each row. */
static inline op_value trace_dot(const struct op_trace *t, op_value a, op_value b)
{
    return trace_step(t, STEP_ROW_SUM, trace_step(t, STEP_MUL, a, b), NULL);
}

#endif
