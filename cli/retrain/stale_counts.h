/* Detects that the test files have changed since the served version was exported. That matters with --count-test,
 * which has added their rows to that version's counters (counted.h). */
#ifndef MTPS_CLI_RETRAIN_STALE_COUNTS_H
#define MTPS_CLI_RETRAIN_STALE_COUNTS_H

#include "common/config/settings.h"

/* Warns if the run has copies of the files of --count-test, and the files of `test` differ from them in number, size
 * or sampled contents. */
void stale_counts_warn(const char *run, const struct source_cfg *test);

#endif
