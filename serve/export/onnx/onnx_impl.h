/* The parts of an ONNX graph in the making. */
#ifndef MTPS_SERVE_EXPORT_ONNX_ONNX_IMPL_H
#define MTPS_SERVE_EXPORT_ONNX_ONNX_IMPL_H

#include "data/feature/ranking/ranking.h"
#include "model/net.h"
#include "model/ops/op_trace.h"
#include "serve/export/onnx/onnx.h"

/* Columns [col, col + n) of a buffer, or an input of x, as a value of the graph. */
struct onnx_piece {
    size_t buf, col, n;
    const char *value;
};

/* The lists of one feature in a batch. Every tensor is linear in the number of items. */
struct onnx_lists {
    const char *starts, *ends; /* int64 [batch] */
    const char *items;         /* [items, dim] embedding rows */
    const char *rows;          /* the same, times their weights */
    const char *divisor;       /* [batch, 1] of the weights of a mean or sqrtn; or NULL */
};

struct onnx_graph {
    struct onnx *o;
    struct mtps_model *m;
    const struct onnx_options *opt;
    const struct model *model; /* m's, or one of its members ... */
    const float *params;       /* ... and its parameters */
    size_t member;
    struct onnx_piece *pieces;
    size_t n_pieces, max_pieces;
    bool *declared; /* [n_features] the graph has the feature's input */
    const char **x; /* [n_inputs] float [batch, width]; of one_hot: index int64 [batch] */
    const char **of_all; /* the same with the rows of all members side by side */
    const char **rows; /* [n_inputs] of those that take keys: the embedding rows [keys, dim] */
    struct onnx_lists *lists; /* [n_inputs] of those that are lists; rows as in of_all */
    const char *zero, *axis1; /* int64 [1] */
};

/* A node without attributes, and a constant int64 [n]. */
#define ONNX_NODE(g, op, ...) onnx_node((g)->o, op, NULL, NULL, __VA_ARGS__, NULL)
#define ONNX_INTS(g, ...) onnx_ints((g)->o, sizeof((int64_t[]){__VA_ARGS__}) / sizeof(int64_t), (int64_t[]){__VA_ARGS__})

/* Fills of_all: from keys, numbers and levels to what layer 1 reads. */
void onnx_inputs(struct onnx_graph *g);
/* What an input adds to a layer: x w, w[width, n] of the parameters with a stride. */
const char *onnx_product_of(struct onnx_graph *g, size_t input, const float *w, size_t n, size_t stride);
/* From the index of a level, [batch], to float [batch, width]; the index `width` gives zeros. */
const char *onnx_one_hot(struct onnx_graph *g, const char *index, size_t width);
/* Scalar constants, and 0 to n - 1 as int64 [n]. */
const char *onnx_number(struct onnx_graph *g, float v);
const char *onnx_int(struct onnx_graph *g, int64_t v);
const char *onnx_range(struct onnx_graph *g, size_t n);
const char *onnx_cast(struct onnx_graph *g, const char *value, int type);
const char *onnx_concat(struct onnx_graph *g, int axis, const char *a, const char *b);
const char *onnx_columns(struct onnx_graph *g, const char *value, size_t first, size_t end);
/* The columns of the member that is being written, out of the embedding rows of all members. */
const char *onnx_own_columns(struct onnx_graph *g, const char *rows, size_t input);
/* 1 / (1 + e^-z), with all digits of a small result. */
const char *onnx_probability(struct onnx_graph *g, const char *z);
/* For a feature with one key in each row, int64 [batch]: its level, its bucket, or the place of its id among
 * ids[n_ids]. A row without one gets the number of them. */
const char *onnx_key_place(struct onnx_graph *g, size_t feature, const uint64_t *ids, size_t n_ids);

/* The place of each key among from[n], or `absent`. */
const char *onnx_encode(struct onnx_graph *g, const char *keys, const int64_t *from, size_t n, int64_t absent);
/* Fills g->rows. A key without a row gets its initial values, as in a bundle. */
void onnx_rows(struct onnx_graph *g);
/* The rows [batch, dim] of a vector feature. An example that sends only NaN gets its row of `stored`, or
 * zeros if that is NULL. */
const char *onnx_sent_vector(struct onnx_graph *g, size_t feature, const char *stored);

/* The newest items of a list as [batch, max_len * width], with zeros after the oldest, and their number as
 * float [batch, 1]. */
const char *onnx_sequence(struct onnx_graph *g, const struct onnx_lists *l, struct net_items items,
                          const char **length);
/* The functions of struct op_trace that have these names. */
op_value onnx_trace_items(void *graph, op_value x, size_t n, size_t width, size_t padded);
op_value onnx_trace_mask(void *graph, op_value length, size_t n);
op_value onnx_trace_heads(void *graph, const struct trace_heads *h);
struct trace_list onnx_trace_list(void *graph, size_t input, op_value x);
op_value onnx_trace_list_sums(void *graph, size_t input, op_value x);

/* ST_USAGE if the graph lacks an input that the model's calibration needs. */
enum status onnx_check_calibration(const struct mtps_model *m, const struct onnx_options *opt,
                                   struct error *err) MUST_USE;
/* Replaces values[n_tasks] of the calibrated tasks. logits[n_tasks, n_members] are overwritten. All are
 * [batch, 1]. */
void onnx_calibrate(struct onnx_graph *g, const char **logits, size_t n_members, const char **values);

/* Adds the named scores, which read the outputs of the tasks. r is of ranking_create_numeric(). */
void onnx_ranking(struct onnx *o, const struct ranking *r);

/* Inputs and outputs in the text form of Triton's ModelConfig. */
void onnx_triton(const struct onnx *o, struct buffer *out);

#endif
