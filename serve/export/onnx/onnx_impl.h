/* The parts of an ONNX graph in the making. */
#ifndef MTPS_SERVE_EXPORT_ONNX_ONNX_IMPL_H
#define MTPS_SERVE_EXPORT_ONNX_ONNX_IMPL_H

#include "data/feature/ranking/ranking.h"
#include "model/net.h"
#include "serve/export/onnx/onnx.h"

/* Columns [col, col + n) of a buffer, or an input of x, as a value of the graph. */
struct onnx_piece {
    size_t buf, col, n;
    const char *value;
};

struct onnx_graph {
    struct onnx *o;
    struct mtps_model *m;
    const struct onnx_options *opt;
    const struct model *model; /* m's, or one of its members ... */
    const float *params;       /* ... and its parameters */
    struct onnx_piece *pieces;
    size_t n_pieces, max_pieces;
    bool *declared; /* [n_features] the graph has the feature's input */
    const char **x; /* [n_inputs] float [batch, width]; of one_hot: index int64 [batch] */
    const char **of_all; /* the same with the rows of all members side by side */
    const char *zero, *axis1; /* int64 [1] */
};

/* Fills of_all: from keys, numbers and levels to what layer 1 reads. */
void onnx_inputs(struct onnx_graph *g);
/* What an input adds to a layer: x w, w[width, n] of the parameters with a stride. */
const char *onnx_product_of(struct onnx_graph *g, size_t input, const float *w, size_t n, size_t stride);
/* From the index of a level, [batch], to float [batch, width]; the index `width` gives zeros. */
const char *onnx_one_hot(struct onnx_graph *g, const char *index, size_t width);
const char *onnx_number(struct onnx_graph *g, float v); /* a scalar constant */
const char *onnx_columns(struct onnx_graph *g, const char *value, size_t first, size_t end);
/* 1 / (1 + e^-z), with all digits of a small result. */
const char *onnx_probability(struct onnx_graph *g, const char *z);
/* For a feature with one key in each row, int64 [batch]: its level, its bucket, or the place of its id among
 * ids[n_ids]. A row without one gets the number of them. */
const char *onnx_key_place(struct onnx_graph *g, size_t feature, const uint64_t *ids, size_t n_ids);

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
