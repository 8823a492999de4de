/* Compares a run's training files with the sizes and sampled contents that its checkpoint records
 * (data/prepared/learnt/record.h). Only files that may have been written or replaced since the run began are read,
 * or all of them with data.verify. */
#ifndef MTPS_CLI_JOB_SAMPLED_FILES_H
#define MTPS_CLI_JOB_SAMPLED_FILES_H

#include "cli/job/run_files.h"

/* Whether a training file has changed, is new or is gone. If so, it appends a clause that names the first. It is
 * false if no file is left, or if the checkpoint's list of files is incomplete. */
bool sampled_files_have_changed(const struct run_files *f, struct buffer *why);

#endif
