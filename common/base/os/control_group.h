/* Limits of the control group (cgroup v1 or v2) of a container or batch job. No system
 * call fails at these limits: the process is killed or throttled, so mtps has to ask.
 * root is "", or in tests a folder with copies of /proc and /sys. */
#ifndef MTPS_BASE_OS_CONTROL_GROUP_H
#define MTPS_BASE_OS_CONTROL_GROUP_H

#include <stddef.h>
#include <stdint.h>

/* The bytes that this process can still use before it is killed; UINT64_MAX: no limit. */
uint64_t memory_left(const char *root);

/* A memory limit, in bytes, that is nearly used up or that stalls its processes; UINT64_MAX: none. */
uint64_t memory_limit_reached(const char *root);

/* The CPU quota in whole processors, at least 1; SIZE_MAX: no limit. */
size_t processors_allowed(const char *root);

/* The threads and processes that can still be started; UINT64_MAX: no limit. */
uint64_t tasks_left(const char *root);

/* The number of cores that this process can keep busy: those of its affinity mask, but no
 * more than the quota that it had at the first call. */
size_t allowed_cores(void);

/* allowed_cores(), or fewer if the limits on threads demand it (thread_limits.h). Every default
 * number of threads or processes comes from here. */
size_t usable_cores(void);

#endif
