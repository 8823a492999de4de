/* All that `mtps train` does between job_open() and job_close(): it takes the run directory (place.h),
 * decides (decide.h), runs the trainings that come before the run's own, and trains. */
#ifndef MTPS_CLI_JOB_TRAINING_TRAINING_H
#define MTPS_CLI_JOB_TRAINING_TRAINING_H

#include "cli/job/place.h"

/* Runs a whole training. Collective. `p` is zeroed, and place_leave() follows with job_outcome() of the result.
 * After a refusal, the job can run another training. */
enum status training_run(const struct training_options *a, struct job *j, struct place *p, struct error *err) MUST_USE;

#endif
