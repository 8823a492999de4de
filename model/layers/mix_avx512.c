/* mix_backward() with two rows in each vector. */
#if defined(__x86_64__)
#include "common/math/simd/simd_avx512.h"
#endif

#include <stdint.h>

#include "model/layers/mix.h"

#if defined(__x86_64__)
enum { ROWS = 2 };
typedef __m512 lanes;
typedef int32_t lane_bits VECTOR_OF(64);

ALWAYS_INLINE lanes load_rows(const float *p, size_t next)
{
    const __m512d first = _mm512_castps_pd(_mm512_castps256_ps512(_mm256_loadu_ps(p)));
    const __m256d second = _mm256_castps_pd(_mm256_loadu_ps(p + next));
    return _mm512_castpd_ps(_mm512_insertf64x4(first, second, 1));
}

ALWAYS_INLINE void store_rows(float *p, size_t next, lanes v)
{
    _mm256_storeu_ps(p, _mm512_castps512_ps256(v));
    _mm256_storeu_ps(p + next, _mm256_castpd_ps(_mm512_extractf64x4_pd(_mm512_castps_pd(v), 1)));
}

#define LOAD_ROWS load_rows
#define STORE_ROWS store_rows
#define SPREAD_ROWS(p, next) _mm512_mask_mov_ps(simd_all((p)[0]), 0xff00, simd_all((p)[next]))
#define WHERE_NONZERO(test, v) _mm512_maskz_mov_ps(_mm512_cmp_ps_mask(test, simd_all(0), _CMP_NEQ_UQ), v)
/* The permutation index for element i of one row. Vectors a and b each hold two rows of eight floats. i from 0 to 7
 * selects from that row in a, and i from 8 to 15 from that row in b. */
#define IN_ROW(row, i) (8 * (row) + (i) % 8 + (i) / 8 * 16)
#define ROW_OF(row, a, b, c, d, e, f, g, h)                                                                            \
    IN_ROW(row, a), IN_ROW(row, b), IN_ROW(row, c), IN_ROW(row, d), IN_ROW(row, e), IN_ROW(row, f), IN_ROW(row, g),    \
        IN_ROW(row, h)
#define PICK(a, b, ...)                                                                                                \
    _mm512_permutex2var_ps(a, (__m512i)(lane_bits){ROW_OF(0, __VA_ARGS__), ROW_OF(1, __VA_ARGS__)}, b)
#include "model/layers/mix_backward.inc"

void mix_backward_avx512(struct range rows, size_t n, const struct mix_expert *experts)
{
    backward_experts(rows, n, experts);
}
#endif
