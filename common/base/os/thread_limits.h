/* What the limits on virtual memory and on processes mean for threads. A login node may have hundreds of
 * cores, and limits that do not allow a thread for each. */
#ifndef MTPS_BASE_OS_THREAD_LIMITS_H
#define MTPS_BASE_OS_THREAD_LIMITS_H

#include <stddef.h>

/* The number of cores, from 1 to `cores`, whose threads fit into the limits now. root is "", or in
 * tests a folder with copies of /proc and /sys. */
size_t thread_limits_cores(const char *root, size_t cores);

/* Under a limit on virtual memory, keeps a large `ulimit -s` from applying to every new thread, also to
 * those of libraries. Call it before the first thread starts. */
void thread_limits_fit_stacks(void);

#endif
