/* Runs `mtps train` between job_open() and job_close(). It locks the run directory (place.h), makes the run's
 * automatic decisions (decide.h), runs any pretraining and the first training of data.holdout, and then trains the
 * model. */
#ifndef MTPS_CLI_JOB_TRAINING_TRAINING_H
#define MTPS_CLI_JOB_TRAINING_TRAINING_H

#include "cli/job/place.h"

/* Runs a whole training. Collective. The caller passes a zeroed `p`, and afterwards calls place_leave() with
 * job_outcome() of the result. If the training is refused before it begins, the same job can run another one. */
enum status training_run(const struct training_options *a, struct job *j, struct place *p, struct error *err) MUST_USE;

#endif
