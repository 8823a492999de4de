/* Scores from a bundle, in one process, without preparing anything. */
#ifndef MTPS_CLI_CMD_PREDICT_BUNDLE_H
#define MTPS_CLI_CMD_PREDICT_BUNDLE_H

#include <jansson.h>

#include "cli/cli.h"
#include "serve/score/score_rows.h"
#include "serve/infer/loaded.h"
#include "worker/eval/score_text.h"

/* The model, and its configuration with -c and --set applied: ST_MISMATCH when they
 * change the model. flags: of mtps_open. */
enum status predict_bundle_open(const char *path, unsigned flags, const struct common_args *common,
                                struct mtps_model **model, struct settings **settings,
                                struct error *err) MUST_USE;

struct predict_bundle_spec {
    struct score_rows_spec rows; /* all but take and arg */
    const char *path;            /* output; "-" is stdout */
    const char *const *keep_as;  /* the names of rows.keep in the output */
    enum score_format format;
    bool escape_formulas;
    bool json; /* the result as JSON on stdout, with metrics where there are labels */
};
enum status predict_bundle(const struct predict_bundle_spec *spec, struct error *err) MUST_USE;

#endif
