/* Computes the times of the rows that a bundle scores, from columns that the scoring keeps. */
#ifndef MTPS_CLI_PREDICT_ROW_CLOCK_H
#define MTPS_CLI_PREDICT_ROW_CLOCK_H

#include "cli/predict/from_bundle.h"
#include "data/feature/expr/expr.h"

/* A zeroed struct has no time and no columns. */
struct row_clock {
    const struct data_cfg *data;
    struct expr *expr;    /* NULL if the model or the files have no time */
    const char **columns; /* [n_columns] that `expr` reads */
    size_t n_columns;
};

/* The clock borrows from `spec`, and must be closed even after a failure. */
enum status row_clock_open(const struct from_bundle_spec *spec, struct row_clock *out, struct error *err) MUST_USE;
void row_clock_close(struct row_clock *c);
/* Returns the time of a row whose columns are cells[c->n_columns], or NaN if it has none. */
double row_clock_time(const struct row_clock *c, const struct text *cells, struct expr_scratch *scratch);

#endif
