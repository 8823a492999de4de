/* Limits that a control group (a container, a batch job) sets and the system does not refuse
 * by: beyond them processes are killed or stand still. Groups of both versions, and all groups
 * above. root: "", or a folder that holds copies of /proc and /sys (tests). */
#ifndef MTPS_BASE_OS_CONTROL_GROUP_H
#define MTPS_BASE_OS_CONTROL_GROUP_H

#include <stddef.h>
#include <stdint.h>

/* Bytes that this process may still take before it is killed; UINT64_MAX without a limit. */
uint64_t memory_left(const char *root);

/* Whole processors that it may use at a time, 1 at least; SIZE_MAX without a limit. */
size_t processors_allowed(const char *root);

#endif
