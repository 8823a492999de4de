/* Implements mtps_make_keys(): turns raw values into the keys and numbers of each feature, for a
 * caller that scores elsewhere, such as with ONNX Runtime. The arrays are reused in the next call. */
#ifndef MTPS_SERVE_INFER_CAPTURE_H
#define MTPS_SERVE_INFER_CAPTURE_H

#include "serve/infer/row_parser.h"

/* The arrays that mtps_make_keys() returns. A zeroed struct is ready for use. */
struct capture {
    struct captured_feature *features; /* [n_features]; NULL before the first call */
    size_t n_features;
    float *durations; /* [n_tasks] each task's duration in the current row */
};

/* Parses the rows, and points `columns` at their keys and numbers. After a failure, *row is the one at fault.
 * durations[n_rows, n_outputs] may be NULL. */
enum status capture_rows(struct capture *capture, struct row_parser *parser, const struct mtps_value *rows,
                         size_t n_rows, struct mtps_column *columns, float *durations, size_t *row,
                         struct error *err) MUST_USE;
void capture_close(struct capture *capture);

#endif
