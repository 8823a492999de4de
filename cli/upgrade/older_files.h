/* Opens the data of a checkpoint in which an earlier release has identified remote files by all their checksums. These
 * are costly to compute, so they are tried only after the usual one. */
#ifndef MTPS_CLI_UPGRADE_OLDER_FILES_H
#define MTPS_CLI_UPGRADE_OLDER_FILES_H

#include "cli/job/own_files.h"

/* Repeats an own_files_open() that has given ST_MISMATCH. If the job reads no remote file, it gives ST_MISMATCH at
 * once and leaves *err as it is. Collective. */
enum status older_files_open(struct job *j, const struct own_files_spec *spec, struct error *err) MUST_USE;

#endif
