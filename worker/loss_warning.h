/* Warns of a trained model whose loss is absurd, or no better than that of a constant
 * prediction, and names the feature that is most likely to blame. Only the leader should
 * call these functions. They read a few thousand rows, and only if they warn. */
#ifndef MTPS_WORKER_LOSS_WARNING_H
#define MTPS_WORKER_LOSS_WARNING_H

#include "model/metrics/metric.h"
#include "worker/session/session.h"

/* Warns of a poor loss in results[n_scores], the metrics on held-out data, which `what` names. steps is how long the
 * model has been trained. */
void loss_warn_held_out(const struct session *s, struct dataset *data, const char *what,
                        const struct metric_result *results, uint64_t steps);

/* Warns of a poor loss on the validation rows, from the metrics before and after the calibration that was fitted on
 * them. */
void loss_warn_calibrated(const struct session *s, const struct metric_result *before,
                          const struct metric_result *after, uint64_t steps);

/* Warns of a poor loss of a bundle's scores. It reads no rows, and names no feature. */
void loss_warn_bundle(const struct settings *settings, const char *what, const struct metric_result *results,
                      uint64_t steps);

/* Warns of an absurd training loss, for a run without held-out data. loss[n_tasks] are the means over its last rows. */
void loss_warn_training(const struct session *s, const double *loss, uint64_t rows);

#endif
