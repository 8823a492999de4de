/* Measures the factors that correct the predictions of regression tasks (model/assemble/factors.h), on the rows that
 * the model has learnt.
 *
 * A factor is the sum of the labels over the sum of their predictions. The rows are blocks from all over the
 * training data, as many as a precise sum needs. The sums of earlier runs and passes count too, and fade as positive
 * labels arrive, so a small pass or a day without a sale changes little.
 *
 * A frozen task keeps its factor, so that it keeps its scores. A loaded task without a factor gets none while a
 * named score reads it, because that score was written for its present scale.
 *
 * Only the leader measures, while the servers have no step to do. The blocks and the order of the sums depend on the
 * data alone, so any layout gives the same bits. */
#ifndef MTPS_WORKER_CALIBRATE_FACTOR_METER_H
#define MTPS_WORKER_CALIBRATE_FACTOR_METER_H

#include "worker/eval/scorer.h"

/* Leader. Measures the regression tasks' correction factors for the model after this step, and gives them to the
 * session. In a followed job, call it once after each pass. The scorer needs no data. */
enum status factor_meter_run(struct session *s, const struct scorer_spec *scorer, uint64_t step,
                             struct error *err) MUST_USE;

#endif
