/* Rounding to bf16, and the layouts in which the kernels read their operands. */
#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/bfloat16.h"
#include "common/base/compiler.h"
#include "common/math/bf16/bf16_kernels.h"
#include "common/math/transpose.h"

/* ---- rounding ---- */

ALWAYS_INLINE uint32_t pair(float first, float second)
{
    return bfloat16_upper(first) >> 16 | (bfloat16_upper(second) & 0xffff0000u);
}

/* This converts pairs, because AVX-512F has no vectors of 16-bit numbers. */
VECTOR_CLONES
void bf16_narrow(size_t rows, size_t n, const float *restrict x, size_t ldx,
                 uint16_t *restrict y, size_t ldy)
{
    for (size_t r = 0; r < rows; r++, x += ldx, y += ldy) {
        for (size_t p = 0; p < n / 2; p++) {
            uint32_t both = pair(x[2 * p], x[2 * p + 1]);
            memcpy(y + 2 * p, &both, sizeof both);
        }
        if (n % 2) y[n - 1] = (uint16_t)pair(x[n - 1], 0);
    }
}

/* ---- matrices that are stored as bf16 ---- */

ALWAYS_INLINE float widened(uint16_t x)
{
    return bfloat16_value((uint32_t)x << 16);
}

VECTOR_CLONES
void bf16_widen(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *y,
                size_t ldy)
{
    for (size_t r = 0; r < rows; r++, x += ldx, y += ldy)
        for (size_t j = 0; j < n; j++) y[j] = widened(x[j]);
}

VECTOR_CLONES
void bf16_sum_rows(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *sum)
{
    for (size_t r = 0; r < rows; r++, x += ldx)
        for (size_t j = 0; j < n; j++) sum[j] += widened(x[j]);
}

VECTOR_CLONES void bf16_relu(size_t rows, size_t n, uint16_t *x, size_t ldx)
{
    enum { MINUS_ZERO = 0x8000, MINUS_INFINITY = 0xff80 };
    for (size_t r = 0; r < rows; r++, x += ldx)
        for (size_t j = 0; j < n; j++)
            x[j] = x[j] >= MINUS_ZERO && x[j] <= MINUS_INFINITY ? 0 : x[j];
}

/* ---- packing: pairs of rows or of columns, padded with zeros ---- */

ALWAYS_INLINE uint32_t number(const bool narrow, struct bf16_source x, size_t at)
{
    return narrow ? x.narrow[at] : bfloat16_upper(x.wide[at]) >> 16;
}

/* The pair of rows 2 p and 2 p + 1 in column j of a panel is at p * step + j. */
struct panels {
    uint32_t *first;
    size_t step, panel_step;
};

ALWAYS_INLINE void pair_rows_of(const bool narrow, size_t rows, size_t n,
                                struct bf16_source x, struct panels to)
{
    for (size_t r = 0; r < rows; r += 2, to.first += to.step) {
        size_t j = 0, upper = r * x.ld, lower = upper + x.ld;
        for (; j + BF16_PANEL <= n && r + 1 < rows; j += BF16_PANEL) {
            uint32_t *panel = to.first + j / BF16_PANEL * to.panel_step;
            /* gcc does not vectorise a loop that it has fully unrolled. */
#pragma GCC unroll 2
            for (size_t i = 0; i < BF16_PANEL; i++)
                panel[i] = number(narrow, x, upper + j + i) |
                           number(narrow, x, lower + j + i) << 16;
        }
        for (; j < n; j++)
            to.first[j / BF16_PANEL * to.panel_step + j % BF16_PANEL] =
                number(narrow, x, upper + j) |
                (r + 1 < rows ? number(narrow, x, lower + j) << 16 : 0);
    }
}

VECTOR_CLONES
static void pair_rows(size_t rows, size_t n, struct bf16_source x, struct panels to)
{
    if (x.narrow != NULL)
        pair_rows_of(true, rows, n, x, to);
    else
        pair_rows_of(false, rows, n, x, to);
}

/* to[r * step + p] = the pair of columns 2 p and 2 p + 1 of row r of x[rows, n]. */
static void pair_columns(size_t rows, size_t n, struct bf16_source x, size_t step,
                         uint32_t *to)
{
    size_t even = n - n % 2;
    bool narrow = x.narrow != NULL;
    if (!narrow) bf16_narrow(rows, even, x.wide, x.ld, (uint16_t *)to, 2 * step);
    for (size_t r = 0; r < rows && narrow; r++)
        memcpy(to + r * step, x.narrow + r * x.ld, even * sizeof *x.narrow);
    for (size_t r = 0; r < rows && even < n; r++)
        to[r * step + n / 2] = number(narrow, x, r * x.ld + even);
}

/* A transposed operand is paired in its stored order, piece by piece, and then transposed. */
enum { PIECE_ROWS = BF16_PANEL, PIECE_COLS = 2 * BF16_MAX_ROWS };

/* to[j * step + i] = piece[i, j], for rows x n pairs. */
VECTOR_CLONES
static void transpose_piece(size_t rows, size_t n, const uint32_t *piece, size_t step,
                            uint32_t *to)
{
    size_t whole_rows = rows / 8 * 8, whole_n = n / 8 * 8;
    for (size_t j = 0; j < whole_n; j += 8)
        for (size_t i = 0; i < whole_rows; i += 8)
            transpose_8x8(piece + i * PIECE_COLS + j, PIECE_COLS, to + j * step + i,
                          step);
    for (size_t i = 0; i < rows; i++)
        for (size_t j = i < whole_rows ? whole_n : 0; j < n; j++)
            to[j * step + i] = piece[i * PIECE_COLS + j];
}

/* Like pair_rows, but writes to[j * step + p]. */
static void pair_rows_transposed(size_t rows, size_t n, struct bf16_source x, size_t step,
                                 uint32_t *to)
{
    _Alignas(64) uint32_t piece[PIECE_ROWS * PIECE_COLS];
    assert(n <= PIECE_COLS);
    for (size_t r = 0; r < rows; r += 2 * PIECE_ROWS) {
        size_t part = rows - r < 2 * PIECE_ROWS ? rows - r : 2 * PIECE_ROWS;
        pair_rows(part, n, bf16_source_at(x, r, 0),
                  (struct panels){piece, PIECE_COLS, BF16_PANEL});
        transpose_piece((part + 1) / 2, n, piece, step, to + r / 2);
    }
}

/* Like pair_columns, but writes to[p * step + r]. */
static void pair_columns_transposed(size_t rows, size_t n, struct bf16_source x,
                                    size_t step, uint32_t *to)
{
    _Alignas(64) uint32_t piece[PIECE_ROWS * PIECE_COLS];
    assert(rows <= PIECE_ROWS);
    for (size_t j = 0; j < n; j += 2 * PIECE_COLS) {
        size_t part = n - j < 2 * PIECE_COLS ? n - j : 2 * PIECE_COLS;
        pair_columns(rows, part, bf16_source_at(x, 0, j), PIECE_COLS, piece);
        transpose_piece(rows, (part + 1) / 2, piece, step, to + j / 2 * step);
    }
}

size_t bf16_packed(size_t k, size_t n)
{
    return bf16_round_up(k, BF16_DEPTH) / 2 * bf16_round_up(n, BF16_PANEL);
}

static void pack_b(bool trans, size_t k, size_t n, struct bf16_source b, uint32_t *packed)
{
    size_t pairs = bf16_round_up(k, BF16_DEPTH) / 2;
    for (size_t j = 0; j < n; j += BF16_PANEL) {
        uint32_t *panel = packed + j * pairs;
        size_t cols = n - j < BF16_PANEL ? n - j : BF16_PANEL;
        size_t filled = cols < BF16_PANEL ? 0 : (k + 1) / 2;
        memset(panel + filled * BF16_PANEL, 0,
               (pairs - filled) * BF16_PANEL * sizeof *packed);
        if (trans)
            pair_columns_transposed(cols, k, bf16_source_at(b, j, 0), BF16_PANEL, panel);
    }
    if (!trans)
        pair_rows(k, n, b, (struct panels){packed, BF16_PANEL, pairs * BF16_PANEL});
}

void bf16_pack(bool trans, size_t k, size_t n, const float *b, size_t ldb,
               uint32_t *packed)
{
    pack_b(trans, k, n, (struct bf16_source){b, NULL, ldb}, packed);
}

void bf16_pack_part(struct gemm_operand b, size_t k, size_t n, size_t part,
                    size_t n_parts, uint32_t *packed)
{
    size_t panels = (n + BF16_PANEL - 1) / BF16_PANEL;
    size_t j = panels * part / n_parts * BF16_PANEL,
           end = panels * (part + 1) / n_parts * BF16_PANEL;
    if (j == end) return;
    bf16_pack(b.trans, k, (end < n ? end : n) - j, b.v + (b.trans ? j * b.ld : j), b.ld,
              packed + bf16_packed(k, j));
}

void bf16_pack_narrow(size_t k, size_t n, const uint16_t *b, size_t ldb, uint32_t *packed)
{
    pack_b(false, k, n, (struct bf16_source){NULL, b, ldb}, packed);
}

void bf16_pack_rows(const struct bf16_kernels *kernels, bool trans, size_t m, size_t k,
                    struct bf16_source a, uint32_t *to)
{
    assert(m <= BF16_MAX_ROWS);
    size_t pairs = bf16_round_up(k, kernels->depth) / 2, filled = (k + 1) / 2;
    for (size_t i = 0; i < m && filled < pairs; i++)
        memset(to + i * pairs + filled, 0, (pairs - filled) * sizeof *to);
    memset(to + m * pairs, 0, (bf16_round_up(m, kernels->rows) - m) * pairs * sizeof *to);
    if (trans)
        pair_rows_transposed(k, m, a, pairs, to);
    else
        pair_columns(m, k, a, pairs, to);
}
