/* Red zones: bytes whose use AddressSanitizer reports. The sanitizer knows only the ends of
 * the blocks of malloc. Code that divides a block into pieces leaves RED_ZONE bytes behind
 * each piece, and marks them here. Freeing the block removes its marks.
 *
 * In a build without that sanitizer, RED_ZONE is 0 and these functions do nothing. */
#ifndef MTPS_BASE_RED_ZONE_H
#define MTPS_BASE_RED_ZONE_H

#include <stddef.h>

#include "common/base/compiler.h"

#if defined(__SANITIZE_ADDRESS__)
#define HAS_RED_ZONES 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define HAS_RED_ZONES 1
#endif
#endif
#ifndef HAS_RED_ZONES
#define HAS_RED_ZONES 0
#endif

#if HAS_RED_ZONES
#include <sanitizer/asan_interface.h>
#endif

/* The size of a red zone, a gap between arrays that AddressSanitizer watches. It is one cache line, so that the
 * arrays keep their alignment. */
enum { RED_ZONE = HAS_RED_ZONES ? 64 : 0, RED_ZONE_FLOATS = RED_ZONE / sizeof(float) };

/* Forbids the use of these bytes. They must end at a multiple of 8. */
static inline void red_zone_mark(UNUSED void *first, UNUSED size_t bytes)
{
#if HAS_RED_ZONES
    __asan_poison_memory_region(first, bytes);
#endif
}

/* Allows the use of these bytes again. They must begin at a multiple of 8. */
static inline void red_zone_clear(UNUSED void *first, UNUSED size_t bytes)
{
#if HAS_RED_ZONES
    __asan_unpoison_memory_region(first, bytes);
#endif
}

/* Makes AddressSanitizer check the end of the bytes that a masked SIMD load or store accesses. It does not check
 * such instructions by itself. */
ALWAYS_INLINE void red_zone_check(UNUSED const void *first, UNUSED size_t bytes)
{
#if HAS_RED_ZONES
    if (bytes > 0) (void)((const volatile char *)first)[bytes - 1];
#endif
}

#endif
