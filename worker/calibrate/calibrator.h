/* Fits a calibration on held-out rows, and measures what it changes. All functions that
 * take a scorer are collective over the workers, and score its data. */
#ifndef MTPS_WORKER_CALIBRATE_CALIBRATOR_H
#define MTPS_WORKER_CALIBRATE_CALIBRATOR_H

#include <jansson.h>
#include <stdio.h>

#include "model/metrics/metric.h"
#include "worker/calibrate/histograms.h"
#include "worker/eval/scorer.h"

/* Adds the rows of a scored batch to the histograms, with their uncalibrated logits, for the tasks that the
 * configuration calibrates. `by` is the feature whose values are calibrated separately (calibration_feature()). */
void calibrator_add(struct histograms *t, const struct session *s, size_t by, const struct batch *b,
                    const float *logits);

/* Fits the calibration maps that the configuration asks for, except those that the session keeps (kept_calibration.h).
 * The leader gets *out, which has both, and the other workers NULL. `what` names the rows in warnings. */
enum status calibrator_fit(const struct scorer_spec *scorer, const char *what, struct calibration **out,
                           struct error *err) MUST_USE;

/* Does what evaluate() does, and in the same pass compares the scores without and with the session's
 * calibration. *out is a new reference at
 * the leader, and NULL elsewhere or without a calibration:
 *
 *   {"on": what, "by": FEATURE, "segments": N, "tasks": {SCORE: {"before": M, "after": M}}}
 *
 * M has auc, logloss, pcoc, `tenths` as in report_calibration_json(), and `error`, the mean
 * distance between the prediction and the label of these tenths. */
enum status calibrator_evaluate(const struct scorer_spec *scorer, const char *what, struct metric_result *results,
                                json_t **out, struct error *err) MUST_USE;
/* Builds the JSON of calibrator_evaluate() from metrics that exist already: `before` and `after` calibration. Each
 * array has n_tasks results. With `measured` they come from a full evaluation, and so have n_scores results, each
 * with its table by tenths of the predictions. */
json_t *calibrator_comparison(const struct calibration *c, const char *what, const struct metric_result *before,
                              const struct metric_result *after, bool measured);
/* Prints the metrics before and after calibration for people; nothing for NULL. */
void calibrator_print(json_t *comparison, FILE *to);

#endif
