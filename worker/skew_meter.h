/* Measures the statistics of the training data, or profile (data/feature/skew.h), with which `mtps serve` compares
 * its requests.
 *
 * Missing values and numbers are those of the training rows, because the model has learnt from them. But every id of
 * these rows is known, whereas requests bring new ones all the time. So unknown ids and scores are measured on rows
 * that the model has not learnt: held-out rows, or a followed pass before it is trained on.
 *
 * Only the leader measures, while the servers have no step to do. It reads a sample whose size is fixed, and whose
 * rows depend on their numbers alone, so any layout gives the same bits. */
#ifndef MTPS_WORKER_SKEW_METER_H
#define MTPS_WORKER_SKEW_METER_H

#include "data/feature/skew.h"
#include "worker/eval/scorer.h"

/* Measures anew the statistics by which serving detects skew, for the scorer's session, whose data has an end. The
 * scorer needs no data. */
enum status skew_measure_run(struct skew_profile *p, const struct scorer_spec *scorer, struct error *err) MUST_USE;

/* Adds a pass of a followed log, which is the scorer's data, to the statistics by which serving detects skew.
 * Earlier passes fade. */
enum status skew_measure_pass(struct skew_profile *p, const struct scorer_spec *scorer, bool is_learnt,
                              struct error *err) MUST_USE;

#endif
