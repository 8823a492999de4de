/* Finds a byte in a block of text with vector instructions. Bit i of a result is set if s[i] is
 * that byte. */
#ifndef MTPS_DATA_RAW_FORMAT_FIND_BYTE_H
#define MTPS_DATA_RAW_FORMAT_FIND_BYTE_H

#include <endian.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"

ALWAYS_INLINE uint64_t find_byte_in_16(const char *s, char c)
{
    typedef char bytes16 VECTOR_OF(16);
    bytes16 bytes;
    memcpy(&bytes, s, sizeof bytes);
    bytes16 equal = (bytes16)(bytes == c);
#ifdef __SSE2__
    return (unsigned)__builtin_ia32_pmovmskb128(equal);
#else
    /* Packs the results of the 16 comparisons into 16 bits. `bits` keeps a different bit of each byte in a half, and
     * multiplying by `each` adds up those eight bytes in the highest one. */
    const uint64_t bits = UINT64_C(0x8040201008040201), each = UINT64_C(0x0101010101010101);
    uint64_t half[2];
    memcpy(half, &equal, sizeof half);
    return (le64toh(half[0]) & bits) * each >> 56 | (le64toh(half[1]) & bits) * each >> 56 << 8;
#endif
}

ALWAYS_INLINE uint64_t find_byte_in_64(const char *s, char c)
{
    return find_byte_in_16(s, c) | find_byte_in_16(s + 16, c) << 16 | find_byte_in_16(s + 32, c) << 32 |
           find_byte_in_16(s + 48, c) << 48;
}

#endif
