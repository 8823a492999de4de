/* Lets an arena (mem.h) own something other than memory, such as open files. */
#ifndef MTPS_COMMON_BASE_ARENA_CLEANUP_H
#define MTPS_COMMON_BASE_ARENA_CLEANUP_H

#include "common/base/mem.h"

/* Allocates one zeroed object from the arena, for which `cleanup` is called when the arena is closed. Returns NULL
 * on failure. */
void *arena_take_with_cleanup(struct arena *a, size_t size, void (*cleanup)(void *object)) MUST_USE;

#endif
