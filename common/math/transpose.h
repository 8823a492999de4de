/* Transposing in registers, for any instruction set. transpose_8x8 sets to[j, i] = from[i, j]
 * for 8 x 8 values of 4 bytes. Strides count values, and the squares must not overlap. */
#ifndef MTPS_MATH_TRANSPOSE_H
#define MTPS_MATH_TRANSPOSE_H

#include <stddef.h>

#include "common/base/compiler.h"

typedef float transpose_row LOOSE_VECTOR_OF(32);
typedef int transpose_indices VECTOR_OF(32);

/* Selects eight of the sixteen values of two rows, by index. */
#if defined(__clang__)
#define TRANSPOSE_PICK(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#else
#define TRANSPOSE_PICK(a, b, ...) __builtin_shuffle(a, b, (transpose_indices){__VA_ARGS__})
#endif

#if defined(__aarch64__)
#include <arm_neon.h>

/* Transposes 4 x 4 values. A compiler would move the values of wider vectors one at a time. */
ALWAYS_INLINE void transpose_4x4(const float *from, size_t ld_from, float *to, size_t ld_to)
{
    typedef float row LOOSE_VECTOR_OF(16);
    float32x4x2_t even = vzipq_f32(*(const row *)from, *(const row *)(from + 2 * ld_from));
    float32x4x2_t odd = vzipq_f32(*(const row *)(from + ld_from), *(const row *)(from + 3 * ld_from));
#pragma GCC unroll 2
    for (size_t i = 0; i < 2; i++) {
        *(row *)(to + 2 * i * ld_to) = vzip1q_f32(even.val[i], odd.val[i]);
        *(row *)(to + (2 * i + 1) * ld_to) = vzip2q_f32(even.val[i], odd.val[i]);
    }
}

ALWAYS_INLINE void transpose_8x8(const void *from, size_t ld_from, void *to, size_t ld_to)
{
#pragma GCC unroll 4
    for (size_t square = 0; square < 4; square++) {
        size_t i = square / 2 * 4, j = square % 2 * 4;
        transpose_4x4((const float *)from + i * ld_from + j, ld_from, (float *)to + j * ld_to + i, ld_to);
    }
}
#else
ALWAYS_INLINE void transpose_8x8(const void *from, size_t ld_from, void *to, size_t ld_to)
{
    transpose_row a[8], b[8];
#pragma GCC unroll 8
    for (size_t i = 0; i < 8; i++) a[i] = *(const transpose_row *)((const float *)from + i * ld_from);
#pragma GCC unroll 4
    for (size_t i = 0; i < 8; i += 2) { /* interleaves pairs of rows */
        b[i] = TRANSPOSE_PICK(a[i], a[i + 1], 0, 8, 1, 9, 4, 12, 5, 13);
        b[i + 1] = TRANSPOSE_PICK(a[i], a[i + 1], 2, 10, 3, 11, 6, 14, 7, 15);
    }
#pragma GCC unroll 4
    for (size_t i = 0; i < 4; i++) { /* interleaves groups of four rows */
        size_t j = i / 2 * 4 + i % 2;
        a[2 * i] = TRANSPOSE_PICK(b[j], b[j + 2], 0, 1, 8, 9, 4, 5, 12, 13);
        a[2 * i + 1] = TRANSPOSE_PICK(b[j], b[j + 2], 2, 3, 10, 11, 6, 7, 14, 15);
    }
#pragma GCC unroll 4
    for (size_t j = 0; j < 4; j++) {
        *(transpose_row *)((float *)to + j * ld_to) = TRANSPOSE_PICK(a[j], a[j + 4], 0, 1, 2, 3, 8, 9, 10, 11);
        *(transpose_row *)((float *)to + (j + 4) * ld_to) = TRANSPOSE_PICK(a[j], a[j + 4], 4, 5, 6, 7, 12, 13, 14, 15);
    }
}
#endif

#endif
