/* Measures the statistics of the training data (its *profile*, data/feature/skew.h), with which `mtps serve`
 * compares its requests to detect skew.
 *
 * The share of missing values and the distribution of numbers are measured on the training rows. The share of
 * unknown ids cannot be, since the model knows every id of those rows, whereas requests bring new ones all the time.
 * So unknown ids and scores are measured on rows that the model has not learnt: held-out rows, or a followed job's
 * pass before it is trained on.
 *
 * Only the leader measures, between steps. It reads a sample of a fixed size, chosen by row number, so the result is
 * the same for any layout. */
#ifndef MTPS_WORKER_SKEW_METER_H
#define MTPS_WORKER_SKEW_METER_H

#include "data/feature/skew.h"
#include "worker/eval/scorer.h"

/* For a run that is not followed: replaces the statistics in `p`, by which serving detects skew, with new ones from
 * the training and held-out rows of scorer->session. scorer->data is not used. */
enum status skew_measure_run(struct skew_profile *p, const struct scorer_spec *scorer, struct error *err) MUST_USE;

/* Adds one pass of a followed job, given as scorer->data, to the statistics by which serving detects skew. The
 * weight of earlier passes decays exponentially. `is_learnt` says that the model has already been trained on the
 * pass. */
enum status skew_measure_pass(struct skew_profile *p, const struct scorer_spec *scorer, bool is_learnt,
                              struct error *err) MUST_USE;

#endif
