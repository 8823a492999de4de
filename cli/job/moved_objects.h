/* Checks that data files in object storage that have moved are the ones that a run has read, and not others with the
 * same size and modification time.
 *
 * A checkpoint's digest has only the size and time of a Parquet file or a side table without a checksum. So training
 * files are compared with their recorded samples, and the others with the objects at their former addresses. */
#ifndef MTPS_CLI_JOB_MOVED_OBJECTS_H
#define MTPS_CLI_JOB_MOVED_OBJECTS_H

#include "cli/job/run_files.h"

/* Warns of the first moved object that is not the one that the run has read. `advice` says how to train a finished
 * run again, and is NULL for a run that resumes. */
void moved_objects_warn(const struct run_files *f, const char *advice);

#endif
