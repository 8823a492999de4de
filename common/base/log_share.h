/* Progress for programs, such as the Python package, which must not depend on the wording of the log. */
#ifndef MTPS_BASE_LOG_SHARE_H
#define MTPS_BASE_LOG_SHARE_H

#include <stdint.h>

/* Reports progress to programs. Call it just before logging a line of progress. With MTPS_PROGRESS=json, it writes a
 * line such as {"done": 20, "total": 80} to stderr, unless the total is 0 or that log line is not shown. */
void log_share(uint64_t done, uint64_t total);

#endif
