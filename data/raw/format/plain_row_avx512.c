/* Each of a vector's 8 lanes has the text of one cell. The texts are picked from a window of the
 * line by a permutation of its bytes, which is much faster than a load for each. */
#include "data/raw/format/plain_row_avx512.h"

#if defined(__x86_64__)
#include <math.h>

#include "common/base/hash_inline.h"
#include "data/raw/io/source_lines.h"

#pragma GCC target("avx512f,avx512bw,avx512dq,avx512vl,avx512vbmi,avx512vbmi2,popcnt")
#include <immintrin.h>

enum { LANES = 8, SHORT = 8, BLOCK = 64, WINDOW_BYTES = 128, WINDOW_STARTS = 32 };
_Static_assert((int)WINDOW_BYTES <= (int)SOURCE_LINE_PADDING, "a window may begin at the end of the line");
_Static_assert(BLOCK + 2 <= PLAIN_ROW_SPARE && (int)WINDOW_STARTS <= (int)PLAIN_ROW_SPARE,
               "starts are written and read beyond the last cell");

typedef uint64_t lanes VECTOR_OF(64);

#define EACH_BYTE(byte) (UINT64_C(0x0101010101010101) * (byte))

ALWAYS_INLINE __m512i each_lane(uint64_t x)
{
    return _mm512_set1_epi64((long long)x);
}

ALWAYS_INLINE lanes choose(__mmask8 condition, lanes a, lanes b)
{
    return (lanes)_mm512_mask_blend_epi64(condition, (__m512i)b, (__m512i)a);
}

ALWAYS_INLINE __mmask8 is_at_most(lanes x, uint64_t most)
{
    return _mm512_cmple_epu64_mask((__m512i)x, each_lane(most));
}

ALWAYS_INLINE __mmask8 has_any(lanes x, uint64_t bits)
{
    return _mm512_test_epi64_mask((__m512i)x, each_lane(bits));
}

/* Each byte of the result is table[that byte of the indexes], which is below 128. */
ALWAYS_INLINE lanes look_up(const void *table, lanes indexes)
{
    return (lanes)_mm512_permutex2var_epi8(_mm512_loadu_si512(table), (__m512i)indexes,
                                           _mm512_loadu_si512((const char *)table + 64));
}

/* ---- cells ---- */

size_t plain_row_find_starts_avx512(struct text line, char delimiter, size_t most, uint32_t *starts)
{
    enum { AT_ONCE = 16 };
    const lanes places = (lanes){0, 1, 2, 3, 4, 5, 6, 7} * EACH_BYTE(8) + UINT64_C(0x0706050403020100);
    size_t n = 1;
    for (size_t at = 0; at < line.n && n <= most; at += BLOCK) {
        uint64_t found = _mm512_cmpeq_epi8_mask(_mm512_loadu_si512(line.s + at), _mm512_set1_epi8(delimiter));
        if (line.n - at < BLOCK) found &= (UINT64_C(1) << (line.n - at)) - 1;
        const size_t end = n + (size_t)__builtin_popcountll(found);
        __m512i listed = _mm512_maskz_compress_epi8(found, (__m512i)places);
        /* Stores the starts of the cells that were found. The loop runs at least twice, which is nearly always
         * enough, so the processor predicts its end. */
        for (size_t i = n; i < n + (size_t)2 * AT_ONCE || i < end; i += AT_ONCE) {
            const __m512i some = _mm512_cvtepu8_epi32(_mm512_castsi512_si128(listed));
            _mm512_storeu_si512(starts + i, _mm512_add_epi32(some, _mm512_set1_epi32((int)at + 1)));
            listed = _mm512_alignr_epi32(listed, listed, AT_ONCE / 4);
        }
        n = end;
    }
    return n;
}

struct cells {
    __mmask8 wanted, found; /* the vector lanes that have a column, and those of them with a short text */
    lanes length;
    lanes bytes;  /* the line's bytes from the start of the cell's text on */
    lanes on_top; /* the cell's text, shifted to the high end of its 64-bit lane and padded with zeros below */
    lanes digits; /* `on_top` with '0' subtracted from each character, so that digits become 0 to 9 */
};

/* Element i of the result is starts[cells[i]], where cells[i] is below WINDOW_STARTS. */
ALWAYS_INLINE lanes pick_starts(const uint32_t *starts, lanes cells)
{
    return (lanes)_mm512_maskz_permutex2var_epi32(0x5555, _mm512_loadu_si512(starts), (__m512i)cells,
                                                  _mm512_loadu_si512(starts + 16));
}

/* Reads the first of n columns, up to LANES of them. */
ALWAYS_INLINE struct cells read_cells(const struct plain_row *r, const uint32_t *columns, size_t n)
{
    struct cells c = {.wanted = (__mmask8)(n < LANES ? (1u << n) - 1 : 0xff)};
    const uint32_t *cell = r->cell + columns[0], *starts = r->starts + cell[0];
    const __m256i in_turn =
        _mm256_add_epi32(_mm256_set1_epi32((int)columns[0]), _mm256_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7));
    const __mmask8 follows =
        _mm256_mask_cmpeq_epi32_mask(c.wanted, _mm256_maskz_loadu_epi32(c.wanted, columns), in_turn);
    const lanes cells = (lanes)_mm512_cvtepu32_epi64(_mm256_maskz_loadu_epi32(follows, cell)) - cell[0];
    const lanes begin = pick_starts(starts, cells), offset = begin - starts[0];
    c.length = pick_starts(starts, cells + 1) - begin - 1;
    c.found = follows & is_at_most(cells, WINDOW_STARTS - 2) & is_at_most(offset, WINDOW_BYTES - SHORT) &
              is_at_most(c.length, SHORT);
    const lanes first_bytes = (lanes){0, 1, 0, 1, 0, 1, 0, 1} * EACH_BYTE(8);
    const lanes spread = (lanes)_mm512_shuffle_epi8((__m512i)offset, (__m512i)first_bytes);
    c.bytes = look_up(r->line + starts[0], spread + UINT64_C(0x0706050403020100));
    const __m512i unused_bits = (__m512i)(64 - 8 * c.length); /* a shift by 64 clears all bits */
    c.on_top = (lanes)_mm512_sllv_epi64((__m512i)c.bytes, unused_bits);
    c.digits = (lanes)_mm512_sllv_epi64((__m512i)(c.bytes ^ EACH_BYTE('0')), unused_bits);
    return c;
}

/* ---- values ---- */

/* Returns the mask of the cells in which no byte of `digits` is above 9. The line is ASCII, so the sum has no
 * carries. */
ALWAYS_INLINE __mmask8 are_digits(const struct cells *c)
{
    return (__mmask8)~has_any(c->digits + EACH_BYTE(0x76), EACH_BYTE(0x80));
}

/* Returns the mask of the cells that pass the test of values_is_word(). */
ALWAYS_INLINE __mmask8 are_words(const struct cells *c)
{
    const lanes not_e = ((c->bytes ^ EACH_BYTE('e')) & EACH_BYTE(0x1f)) + EACH_BYTE(0x3f);
    return has_any(c->length, SHORT) & has_any(c->bytes & not_e, EACH_BYTE(0x40));
}

/* Returns the mask of the cells whose first and last bytes suggest a marker of missing values, or spaces to trim. It
 * is the vector form of values_screen_doubts(). */
ALWAYS_INLINE __mmask8 are_doubted(const struct values_screen *s, const struct cells *c)
{
    return has_any(look_up(s->first, c->bytes) & look_up(s->last, c->on_top >> 56), 0xff);
}

/* Computes hash_id(), which is XXH3, of the 8 cells at once. XXH3 loads a text of up to 3 bytes differently from one
 * of 4 to 8, so both forms are computed and each lane picks one. The mixing that follows is the same for both, with
 * other constants. */
ALWAYS_INLINE lanes hash_cells(const struct cells *c)
{
    const uint8_t *secret = XXH3_kSecret;
    const lanes n = c->length, multiplier = (lanes)each_lane(0x9fb21c651e98df25);
    const __mmask8 is_tiny = is_at_most(n, 3);
    const lanes first = c->bytes & 0xff, middle = c->bytes >> (4 * n & 8) & 0xff;
    const lanes tiny = (first << 16 | middle << 24 | c->on_top >> 56 | n << 8) ^
                       (uint64_t)(XXH_readLE32(secret) ^ XXH_readLE32(secret + 4));
    const lanes ends = (c->bytes << 32 | c->on_top >> 32) ^ (XXH_readLE64(secret + 8) ^ XXH_readLE64(secret + 16));
    const lanes rotated = ends ^ (ends << 49 | ends >> 15) ^ (ends << 24 | ends >> 40);
    lanes h = choose(is_tiny, tiny, rotated);
    h *= choose(is_tiny, (lanes)each_lane(XXH_PRIME64_2), multiplier);
    h ^= choose(is_tiny, h >> 29, (h >> 35) + n);
    h *= choose(is_tiny, (lanes)each_lane(XXH_PRIME64_3), multiplier);
    return h ^ choose(is_tiny, h >> 32, h >> 28);
}

uint32_t plain_row_keys_avx512(const struct plain_row *restrict r, const uint32_t *columns, size_t n,
                               uint64_t *restrict keys, uint32_t *left)
{
    const __mmask8 empty_is_missing = r->screen->empty ? 0 : 0xff;
    uint32_t unusual = 0, unread = 0;
    for (size_t i = 0; i < n; i += LANES) {
        const struct cells c = read_cells(r, columns + i, n - i);
        const __mmask8 empty = is_at_most(c.length, 0);
        const int is_id = (are_digits(&c) | are_words(&c)) & ~are_doubted(&r->strict, &c);
        const int usual = (empty & empty_is_missing) | (~empty & is_id);
        const lanes key = choose(empty, (lanes)each_lane(r->missing_key), hash_cells(&c));
        _mm512_mask_storeu_epi64(keys + i, c.wanted, (__m512i)key);
        unusual |= (uint32_t)(c.found & ~usual) << i;
        unread |= (uint32_t)(c.wanted & ~c.found) << i;
    }
    *left = unread;
    return unusual;
}

/* Turns the cells' digits into numbers, by joining neighbouring digits, then pairs, then fours. */
ALWAYS_INLINE __m256 values_of(const struct cells *c)
{
    const __m512i pairs = _mm512_maddubs_epi16((__m512i)c->digits, _mm512_set1_epi16(1 << 8 | 10));
    const __m512i fours = _mm512_madd_epi16(pairs, _mm512_set1_epi32(1 << 16 | 100));
    const lanes high = (lanes)_mm512_mul_epu32(fours, each_lane(10000));
    return _mm512_cvtepi64_ps((__m512i)(high + ((lanes)fours >> 32)));
}

uint32_t plain_row_numbers_avx512(const struct plain_row *restrict r, const uint32_t *columns, size_t n,
                                  float *restrict numbers, uint32_t *left)
{
    uint32_t unusual = 0, unread = 0;
    for (size_t i = 0; i < n; i += LANES) {
        const struct cells c = read_cells(r, columns + i, n - i);
        const __m256 number = _mm256_mask_blend_ps(is_at_most(c.length, 0), values_of(&c), _mm256_set1_ps(NAN));
        _mm256_mask_storeu_ps(numbers + i, c.wanted, number);
        unusual |= (uint32_t)(c.found & ~are_digits(&c)) << i;
        unread |= (uint32_t)(c.wanted & ~c.found) << i;
    }
    *left = unread;
    return unusual;
}
#endif
