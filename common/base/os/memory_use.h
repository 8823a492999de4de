/* How much memory the system has to give, and how much a process holds. root: "", or a folder
 * that holds copies of /proc and /sys (tests). */
#ifndef MTPS_BASE_OS_MEMORY_USE_H
#define MTPS_BASE_OS_MEMORY_USE_H

#include <stdint.h>

/* Bytes that can be taken without swapping and within the control group; 0 when unknown. */
uint64_t memory_use_available(const char *root);

/* Resident bytes of a process; 0 when unknown. */
uint64_t memory_use_resident(const char *root, int pid);

/* The most that this process has had resident, in bytes; 0: not known. */
uint64_t memory_use_peak(void);

#endif
