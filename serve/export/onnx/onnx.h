/* A model as an ONNX graph, for runtimes that are not ours. Inside serve/. */
#ifndef MTPS_SERVE_EXPORT_ONNX_ONNX_H
#define MTPS_SERVE_EXPORT_ONNX_ONNX_H

#include "serve/export/onnx/onnx_proto.h"
#include "serve/infer/loaded.h"

struct onnx_options {
    bool tables; /* embedding tables inside: inputs are keys; else pooled vectors */
    struct buffer *triton; /* gets inputs and outputs as config.pbtxt says them; or NULL */
};

/* The graph of an open model (f32 rows). Inputs are named after features:
 *
 *   id              keys int64 [batch]; without tables: vectors float [batch, dim]
 *   list of ids     keys int64 [NAME.n] and NAME.offsets int64 [batch + 1];
 *                   without tables: pooled vectors float [batch, dim], or for a list
 *                   that is read as a sequence, vectors float [NAME.n, dim] and the offsets
 *   one_hot         keys int64 [batch]
 *   number, bucket  float [batch, width], NaN = missing, before transforms
 *   vector feature  float [batch, dim], NaN = missing, before centring
 *
 * With tables, a table of vectors is looked up by the input of sent_vectors_key_feature().
 * A feature that is also in the wide part has one input for both; without tables the wide
 * part has inputs of its own, wide/NAME.
 *
 * Named scores have the inputs columns/NAME, double [batch], and params/NAME, double [1], which
 * are optional.
 *
 * Outputs float [batch] are named after tasks and named scores; a task that predicts a share of a time
 * has an input TASK.duration, too. A key without a row gets its initial values, as in a bundle.
 * ST_USAGE when the model is not a whole one with f32 rows, or two of these names are one. */
enum status onnx_write(struct mtps_model *m, const struct onnx_options *opt, char **bytes, size_t *n,
                       struct error *err) MUST_USE;
/* Gives those errors of onnx_write() that show without building the graph, such as tables above 2 GiB. */
enum status onnx_check(struct mtps_model *m, const struct onnx_options *opt, struct error *err) MUST_USE;

/* Whether a block reads the items of this input of the model, and not only their pooled vector. */
bool onnx_reads_items(const struct mtps_model *m, size_t input);

/* A text in quotes, as config.pbtxt has them. */
void onnx_triton_text(struct buffer *b, const char *s);

#endif
