/* The AVX-512 intrinsics of the kernels in plain C, so that their source files run in tests
 * on any processor. Include it before such a file. */
#ifndef MTPS_TESTS_UNIT_MATH_AVX512_INTRINSICS_H
#define MTPS_TESTS_UNIT_MATH_AVX512_INTRINSICS_H

#include <math.h>
#include <stdint.h>
#include <string.h>

#define MTPS_EMULATED_AVX512

/* NOLINTBEGIN: the names are those of the compiler's header. */
typedef struct {
    float v[16];
} __m512;
typedef struct {
    uint32_t v[16];
} __m512bh;

#define EACH_LANE for (size_t i = 0; i < 16; i++)

static inline __m512 _mm512_loadu_ps(const void *p)
{
    __m512 a;
    memcpy(&a, p, sizeof a);
    return a;
}

static inline __m512bh _mm512_loadu_si512(const void *p)
{
    __m512bh a;
    memcpy(&a, p, sizeof a);
    return a;
}

static inline void _mm512_storeu_ps(void *p, __m512 a)
{
    memcpy(p, &a, sizeof a);
}

static inline __m512 _mm512_set1_ps(float x)
{
    __m512 a;
    EACH_LANE a.v[i] = x;
    return a;
}

static inline __m512bh _mm512_set1_epi32(int x)
{
    __m512bh a;
    EACH_LANE a.v[i] = (uint32_t)x;
    return a;
}

static inline __m512 _mm512_fmadd_ps(__m512 a, __m512 b, __m512 c)
{
    EACH_LANE c.v[i] = fmaf(a.v[i], b.v[i], c.v[i]);
    return c;
}

#define _mm512_setzero_ps() _mm512_set1_ps(0)
#define _mm512_add_ps(a, b) _mm512_fmadd_ps(a, _mm512_set1_ps(1), b)
#define _mm512_mul_ps(a, b) _mm512_fmadd_ps(a, b, _mm512_set1_ps(-0.0f))

typedef uint16_t __mmask16;
enum { _CMP_NEQ_UQ, _CMP_NLE_UQ, _CMP_LT_OQ };

static inline __m512 _mm512_maskz_loadu_ps(__mmask16 k, const float *p)
{
    __m512 a;
    EACH_LANE a.v[i] = k >> i & 1 ? p[i] : 0;
    return a;
}

static inline void _mm512_mask_storeu_ps(float *p, __mmask16 k, __m512 a)
{
    EACH_LANE if (k >> i & 1) p[i] = a.v[i];
}

static inline __m512 _mm512_maskz_mov_ps(__mmask16 k, __m512 a)
{
    return _mm512_maskz_loadu_ps(k, a.v);
}

static inline __mmask16 _mm512_cmp_ps_mask(__m512 a, __m512 b, int how)
{
    unsigned k = 0;
    EACH_LANE k |= (unsigned)(how == _CMP_NEQ_UQ   ? a.v[i] != b.v[i]
                              : how == _CMP_NLE_UQ ? !(a.v[i] <= b.v[i])
                                                   : a.v[i] < b.v[i])
                   << i;
    return (__mmask16)k;
}

static inline __m512 halves(__m512bh a, unsigned shift)
{
    EACH_LANE a.v[i] = a.v[i] >> shift << 16;
    return _mm512_loadu_ps(&a);
}

/* The upper halves first. The processor also takes subnormal numbers as 0. */
static inline __m512 _mm512_dpbf16_ps(__m512 sum, __m512bh a, __m512bh b)
{
    sum = _mm512_fmadd_ps(halves(a, 16), halves(b, 16), sum);
    return _mm512_fmadd_ps(halves(a, 0), halves(b, 0), sum);
}
/* NOLINTEND */

#endif
