/* Statistics for a caller that only wants to know what a model would be like. */
#ifndef MTPS_DATA_PREPARED_FIT_TRIAL_FIT_H
#define MTPS_DATA_PREPARED_FIT_TRIAL_FIT_H

#include "data/prepared/dataset.h"

/* Collective. Works as fit_compute(), but gives no warning. */
enum status fit_compute_on_trial(struct dataset *train, size_t lane_rows, const struct fit_source *past,
                                 struct fit **out, struct error *err) MUST_USE;

#endif
