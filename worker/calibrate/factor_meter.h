/* Measures the factors that correct the predictions of regression tasks (model/assemble/factors.h), on the rows that
 * the model has learnt.
 *
 * A factor is the sum of the labels divided by the sum of their predictions. Blocks of rows are sampled from all
 * over the training data until that ratio is precise. The sums of earlier runs and passes count too, and decay with
 * each new positive label, so a small pass or a day without a sale changes the factor little.
 *
 * Blocks would miss the few *heavy* rows, whose row_weight is far above the mean. So these are sampled apart, by their
 * weights.
 *
 * A frozen task keeps its factor, so that its scores stay the same. If a hot start loads a task that has no factor,
 * it gets none as long as a named score reads it, because that score's formula was written for the uncorrected
 * predictions.
 *
 * Only the leader measures, while the servers are idle. The sampled blocks and the order of the sums depend on the
 * data alone, so any layout gives the same bits. */
#ifndef MTPS_WORKER_CALIBRATE_FACTOR_METER_H
#define MTPS_WORKER_CALIBRATE_FACTOR_METER_H

#include "data/prepared/read/label_sample.h"
#include "worker/eval/scorer.h"

/* A zeroed struct is ready for use. It keeps its sample of the rows with large weights until it is closed. */
struct factor_meter {
    struct label_sample heavy;
    struct arena arena;
};
void factor_meter_close(struct factor_meter *f);

/* Leader. Measures the regression tasks' correction factors for the model after this step, and gives them to the
 * session. In a followed job, call it once after each pass. The scorer needs no data. */
enum status factor_meter_run(struct factor_meter *f, struct session *s, const struct scorer_spec *scorer, uint64_t step,
                             struct error *err) MUST_USE;

/* Sets may_renew[n_tasks] for the tasks whose factor of any kind may change with the model after this step. */
enum status factor_meter_choose(const struct session *s, uint64_t step, bool *may_renew, struct error *err) MUST_USE;

/* Whether the layers of some task have learnt nothing up to this step. */
bool factor_meter_has_frozen(const struct session *s, uint64_t step);

#endif
