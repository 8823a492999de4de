/* Tests at the start of a job, within seconds, of what would otherwise show after hours. */
#ifndef MTPS_CLI_JOB_START_CHECK_H
#define MTPS_CLI_JOB_START_CHECK_H

#include "cli/job/job.h"

/* Every host sees what the leader writes into this folder, and the leader what they write:
 * ST_CANTCREATE names the host and the folder. what: "the run directory". Collective; the
 * leader has made the folder. */
enum status start_check_shared(struct job *j, const char *dir, const char *what,
                               struct error *err) MUST_USE;

/* Warns of hosts whose clock differs from the leader's by more than a few seconds. Collective. */
enum status start_check_clocks(struct job *j, struct error *err) MUST_USE;

#endif
