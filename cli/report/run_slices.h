/* Metrics of a run by the values of expressions, for its page. */
#ifndef MTPS_CLI_REPORT_RUN_SLICES_H
#define MTPS_CLI_REPORT_RUN_SLICES_H

#include <jansson.h>

#include "common/base/status.h"

/* Runs `mtps eval --by` for each of n expressions: {EXPR: {VALUE: {TASK: {METRIC: x}}}}, a new
 * reference. *code: 0, or the exit code of one that failed and said why; *out is NULL then. */
enum status run_slices(const char *run_dir, const char *const *exprs, size_t n,
                       json_t **out, int *code, struct error *err) MUST_USE;

#endif
