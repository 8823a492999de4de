/* Reads from a run directory how a job is getting on. */
#ifndef MTPS_CLI_LAUNCH_JOB_PACE_H
#define MTPS_CLI_LAUNCH_JOB_PACE_H

#include <stdint.h>

#include "cli/launch/join_policy.h"

/* Updates *pace, the caller's estimates of a running job's speed and remaining time, with the figures that the job
 * has written to its run directory. The time to save and load a checkpoint is added to pace->restart_s. Returns
 * false unless the job is training, or waiting for the files of a followed log. `until` is the value of --until, or
 * 0. */
bool job_pace_read(const char *run_dir, uint64_t until, struct job_pace *pace);

#endif
