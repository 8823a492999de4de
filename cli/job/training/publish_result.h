/* The end of `mtps train --publish` without --follow: the result becomes the next version, unless it is worse.
 *
 * It is compared with the served version (cli/eval/against.h) on the rows of data.eval that neither model has learnt
 * or counted. If there are none, its metrics must not be clearly worse than a constant's. The first version of a folder
 * replaces nothing, and is not judged. */
#ifndef MTPS_CLI_JOB_TRAINING_PUBLISH_RESULT_H
#define MTPS_CLI_JOB_TRAINING_PUBLISH_RESULT_H

#include "cli/job/place.h"

/* Publishes a trained model as the next version, unless it is worse than the served one. It is a run_publisher
 * callback (worker/run.h), and `place` points to a struct place. A worse model still gives ST_OK, so that the run
 * ends cleanly; the leader finds the reason in place.refusal. */
enum status publish_result(void *place, struct train_run *r, uint64_t step, json_t *result, struct error *err) MUST_USE;

#endif
