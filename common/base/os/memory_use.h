/* Available and resident memory. root is "", or in tests a folder with copies of /proc
 * and /sys. */
#ifndef MTPS_BASE_OS_MEMORY_USE_H
#define MTPS_BASE_OS_MEMORY_USE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The bytes that can be used without swapping or exceeding the cgroup; 0 when unknown. */
uint64_t memory_use_available(const char *root);

/* Resident bytes of a process; 0 when unknown. */
uint64_t memory_use_resident(const char *root, int pid);

/* Resident bytes of a process without the pages of files, which processes share and the system can drop. */
uint64_t memory_use_private(const char *root, int pid);

/* Estimates the peak of memory_use_private(): the peak of resident memory, minus the file pages that are resident
 * now. */
uint64_t memory_use_private_peak(const char *root, int pid);

/* The peak resident bytes of this process; 0 when unknown. */
uint64_t memory_use_peak(void);

/* The limit on virtual memory in bytes (ulimit -v or -d); UINT64_MAX if there is none. */
uint64_t memory_use_limit(void);

/* Whether the process can get this much more virtual memory. Ask before calling a library that
 * hangs or crashes when an allocation fails. */
bool memory_use_can_map(size_t bytes);

/* Returns malloc's free memory to the system, if `freed`, the bytes that the caller has just freed, is enough to be
 * worth the time. Otherwise malloc would keep freed blocks of up to 32 MiB, although the arrays allocated next
 * seldom fit into them. */
void memory_use_give_back(uint64_t freed);

/* A callback that is called before the process allocates `bytes` more bytes. `what` says what they will hold, such
 * as "the bundle", and `path` names the file concerned. Either may be NULL. Any thread may call it. */
typedef void memory_listener(uint64_t bytes, const char *what, const char *path);
/* Sets the callback that is told of large allocations. A process has none at first. */
void memory_use_listen(memory_listener *listener);
/* memory_use_expect() tells the callback of memory_use_listen() that so many bytes are about to be allocated, unless
 * they are below MEMORY_USE_FEW_BYTES. mem.h calls it for each block. Call it yourself before work that takes much
 * memory in many small blocks, or to say what the memory is for. */
enum { MEMORY_USE_FEW_BYTES = 8 << 20 };
void memory_use_expect(uint64_t bytes, const char *what, const char *path);

/* Under a limit on virtual memory, restricts the number of malloc's arenas, each of which reserves 64 MiB. Call it
 * before the first thread starts. */
void memory_use_fit_limit(void);

#endif
