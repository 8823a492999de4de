/* Detects changed test files, which with --count-test are an input of the served version too (counted.h). */
#ifndef MTPS_CLI_RETRAIN_STALE_COUNTS_H
#define MTPS_CLI_RETRAIN_STALE_COUNTS_H

#include "common/config/settings.h"

/* Warns if the run has copies of the files of --count-test, and the files of `test` differ from them in number, size
 * or sampled contents. */
void stale_counts_warn(const char *run, const struct source_cfg *test);

#endif
