/* Finds the nonzero elements of a as bit masks, and accumulates only their terms. */
#pragma GCC target("avx2,fma,bmi,popcnt")
#include "common/math/gemm/gemm_zeros.h"

#include <assert.h>
#include <immintrin.h>

#include "common/base/compiler.h"
#include "common/math/transpose.h"

enum {
    VW = 8,
    LINE = 16,
    VECTORS = ZEROS_COLUMNS / VW,
    LEAST = 32,       /* fewer rows are not worth the search for zeros */
    SAMPLES = 32,     /* vectors of a that are sampled */
    MOST_PERCENT = 60 /* the largest share of nonzeros that still pays */
};

#define EACH_VECTOR _Pragma("GCC unroll 8") for (size_t v = 0; v < VECTORS; v++)

/* Returns a mask of the nonzero values among VW floats. NaN counts as nonzero. */
ALWAYS_INLINE uint64_t bits_of(const float *x)
{
    return (uint64_t)_mm256_movemask_ps(
        _mm256_cmp_ps(_mm256_loadu_ps(x), _mm256_setzero_ps(), _CMP_NEQ_UQ));
}

bool gemm_zeros_worthwhile(const struct gemm *g)
{
    if (g->n % ZEROS_COLUMNS != 0 || g->m < LEAST || g->k < ZEROS_WORD) return false;
    size_t vectors = (g->a.trans ? g->m : g->k) / VW;
    int count = 0;
    for (size_t i = 0; i < SAMPLES; i++)
        count += __builtin_popcountll(
            bits_of(g->a.v + i * g->a.ld + i * vectors / SAMPLES * VW));
    return count <= SAMPLES * VW * MOST_PERCENT / 100;
}

static void copy_transposed(const float *a, size_t lda, struct gemm_zeros *z)
{
    for (size_t p = 0; p < z->k; p += VW)
        for (size_t i = 0; i < z->rows; i += VW) {
            size_t at = i + VW <= z->rows ? i : z->rows - VW;
            transpose_8x8(a + p * lda + at, lda, z->copy + at * z->lda + p, z->lda);
        }
}

void gemm_zeros_find(const struct gemm *g, size_t first, size_t rows,
                     struct gemm_zeros *z)
{
    assert(rows >= VW && rows <= ZEROS_ROWS && first + rows <= g->m);
    assert(g->k <= ZEROS_K && g->k % VW == 0);
    z->rows = rows;
    z->k = g->k;
    z->a = g->a.trans ? z->copy : g->a.v + first * g->a.ld;
    z->lda = g->a.trans ? g->k + LINE : g->a.ld;
    if (g->a.trans) copy_transposed(g->a.v + first, g->a.ld, z);
    for (size_t i = 0; i < rows; i++)
        for (size_t p = 0; p < g->k; p += ZEROS_WORD) {
            const float *a = z->a + i * z->lda + p;
            uint64_t word = 0;
#pragma GCC unroll 8
            for (size_t q = 0; q < ZEROS_WORD; q += VW)
                if (p + q < g->k) word |= bits_of(a + q) << q;
            z->bits[p / ZEROS_WORD][i] = word;
        }
}

/* Adds the terms [p, p + ZEROS_WORD). b points at row p. */
ALWAYS_INLINE void add_word(struct gemm_zeros *z, const bool first, size_t p,
                            const float *b, size_t strip)
{
    const float *a = z->a + p, *strips[VECTORS];
    EACH_VECTOR
    {
        strips[v] = b + v * strip;
        /* This keeps each pointer in a register, which saves an addition per term. */
        __asm__("" : "+r"(strips[v]));
    }
    for (size_t i = 0; i < z->rows; i++, a += z->lda) {
        __m256 s[VECTORS];
        EACH_VECTOR s[v] =
            first ? _mm256_setzero_ps() : _mm256_load_ps(z->sums[i] + v * VW);
        for (size_t q = 0; q < ZEROS_WORD; q += LINE) PREFETCH(a + 2 * z->lda + q);
        for (uint64_t left = z->bits[p / ZEROS_WORD][i]; left != 0; left &= left - 1) {
            size_t q = _tzcnt_u64(left);
            __m256 x = _mm256_set1_ps(a[q]);
            EACH_VECTOR s[v] =
                _mm256_fmadd_ps(x, _mm256_load_ps(strips[v] + q * VW), s[v]);
        }
        EACH_VECTOR _mm256_store_ps(z->sums[i] + v * VW, s[v]);
    }
}

void gemm_zeros_sum(struct gemm_zeros *z, const float *b, size_t strip)
{
    add_word(z, true, 0, b, strip);
    for (size_t p = ZEROS_WORD; p < z->k; p += ZEROS_WORD)
        add_word(z, false, p, b + p * VW, strip);
}
