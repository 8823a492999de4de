/* A bundle as the source of a file of scores, and of metrics. It is scored in one process, straight
 * from the raw files, without preparing anything. */
#ifndef MTPS_CLI_PREDICT_FROM_BUNDLE_H
#define MTPS_CLI_PREDICT_FROM_BUNDLE_H

#include "cli/cli.h"
#include "cli/predict/score_file.h"
#include "model/metrics/metric.h"
#include "serve/infer/loaded.h"

/* Is this a bundle, or a folder of versions? An unreadable version counts, so that opening it gives the reason. */
bool from_bundle_exists(const char *path);

/* Opens the model, and gives its configuration with -c and --set applied. ST_MISMATCH when they change the model.
 * `flags` are those of mtps_open(). */
enum status from_bundle_open(const char *path, unsigned flags, const struct common_args *common,
                             struct mtps_model **model, struct settings **settings, struct error *err) MUST_USE;

/* Gives ST_USAGE if the source or a side table would be read by a command that the bundle names. */
enum status from_bundle_check_commands(const struct mtps_model *model, const struct settings *settings,
                                       const struct source_cfg *source, struct error *err) MUST_USE;

struct from_bundle_spec {
    struct mtps_model *model;
    const struct settings *settings;
    const struct source_cfg *source;
    const char *what; /* names the rows in warnings */
    bool labels_optional;
    bool as_requests, joins_files;      /* use the bundle's stored counter states; read side tables from their files */
    const struct score_file_spec *file; /* NULL: only the metrics are wanted */
};

/* Scores all rows. *metrics (mem_free) has settings->n_scores results. If a file of scores is written too, *metrics
 * is NULL if no row has a label, if the counters cover many rows, or if that file has vectors or is standard output.
 * The metrics leave out a few rows that the bundle's counters cover (bundle_past_covers_few()). */
enum status from_bundle_score(const struct from_bundle_spec *spec, uint64_t *rows, struct metric_result **metrics,
                              struct error *err) MUST_USE;

/* Gives test rows to a command that was given no files: if the bundle's run had data.holdout in place of data.eval,
 * these rows become data.eval, with a warning. The settings then borrow from the model. */
void from_bundle_use_test_rows(const struct mtps_model *model, struct settings *settings);

#endif
