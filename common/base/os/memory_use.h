/* Available and resident memory. root is "", or in tests a folder with copies of /proc
 * and /sys. */
#ifndef MTPS_BASE_OS_MEMORY_USE_H
#define MTPS_BASE_OS_MEMORY_USE_H

#include <stdint.h>

/* The bytes that can be used without swapping or exceeding the cgroup; 0 when unknown. */
uint64_t memory_use_available(const char *root);

/* Resident bytes of a process; 0 when unknown. */
uint64_t memory_use_resident(const char *root, int pid);

/* The peak resident bytes of this process; 0 when unknown. */
uint64_t memory_use_peak(void);

#endif
