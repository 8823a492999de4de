/* Rounding to bf16, and the layouts in which the kernels read their operands. */
#include <assert.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/math/bf16/bf16_kernels.h"
#include "common/math/transpose.h"

/* ---- matrices that are stored as bf16 ---- */

void bf16_narrow(size_t rows, size_t n, const float *x, size_t ldx, uint16_t *y, size_t ldy)
{
    bf16_passes_here()->narrow(rows, n, x, ldx, y, ldy);
}

void bf16_widen(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *y, size_t ldy)
{
    bf16_passes_here()->widen(rows, n, x, ldx, y, ldy);
}

void bf16_sum_rows(size_t rows, size_t n, const uint16_t *x, size_t ldx, float *sum)
{
    bf16_passes_here()->sum_rows(rows, n, x, ldx, sum);
}

VECTOR_CLONES void bf16_relu(size_t rows, size_t n, uint16_t *x, size_t ldx)
{
    enum { MINUS_ZERO = 0x8000, MINUS_INFINITY = 0xff80 };
    for (size_t r = 0; r < rows; r++, x += ldx)
        for (size_t j = 0; j < n; j++) x[j] = x[j] >= MINUS_ZERO && x[j] <= MINUS_INFINITY ? 0 : x[j];
}

/* ---- packing: pairs of rows or of columns, padded with zeros ---- */

/* to[r * step + p] = the pair of columns 2 p and 2 p + 1 of row r of x[rows, n]. */
static void pair_columns(size_t rows, size_t n, struct bf16_source x, size_t step, uint32_t *to)
{
    uint16_t *halves = (uint16_t *)to;
    if (x.narrow == NULL) bf16_narrow(rows, n, x.wide, x.ld, halves, 2 * step);
    for (size_t r = 0; r < rows; r++, halves += 2 * step) {
        if (x.narrow != NULL) memcpy(halves, x.narrow + r * x.ld, n * sizeof *halves);
        if (n % 2) memset(halves + n, 0, sizeof *halves);
    }
}

/* The size of the pieces in which a transposed operand is packed. Each piece's bf16 numbers are joined into pairs in
 * their stored order, and the pairs are then transposed. */
enum { PIECE_ROWS = BF16_PANEL, PIECE_COLS = 2 * BF16_ROWS };

/* to[j * step + i] = piece[i, j], for rows x n pairs. */
VECTOR_CLONES
static void transpose_piece(size_t rows, size_t n, const uint32_t *piece, size_t step, uint32_t *to)
{
    size_t whole_rows = rows / 8 * 8, whole_n = n / 8 * 8;
    for (size_t j = 0; j < whole_n; j += 8)
        for (size_t i = 0; i < whole_rows; i += 8)
            transpose_8x8(piece + i * PIECE_COLS + j, PIECE_COLS, to + j * step + i, step);
    for (size_t i = 0; i < rows; i++)
        for (size_t j = i < whole_rows ? whole_n : 0; j < n; j++) to[j * step + i] = piece[i * PIECE_COLS + j];
}

/* to[j * step + p] = the pair of rows 2 p and 2 p + 1 in column j of x[rows, n]. */
static void pair_rows_transposed(size_t rows, size_t n, struct bf16_source x, size_t step, uint32_t *to)
{
    _Alignas(64) uint32_t piece[PIECE_ROWS * PIECE_COLS];
    const struct bf16_passes *passes = bf16_passes_here();
    assert(n <= PIECE_COLS);
    for (size_t r = 0; r < rows; r += 2 * PIECE_ROWS) {
        size_t part = bf16_smaller(rows - r, 2 * PIECE_ROWS);
        passes->pair_rows(part, n, bf16_source_at(x, r, 0), (struct bf16_panels){piece, PIECE_COLS, BF16_PANEL});
        transpose_piece((part + 1) / 2, n, piece, step, to + r / 2);
    }
}

/* Sets to[p * step + r] to the pair of bf16 numbers in columns 2 p and 2 p + 1 of row r of x[rows, n]. */
static void pair_columns_transposed(size_t rows, size_t n, struct bf16_source x, size_t step, uint32_t *to)
{
    _Alignas(64) uint32_t piece[PIECE_ROWS * PIECE_COLS];
    assert(rows <= PIECE_ROWS);
    for (size_t j = 0; j < n; j += 2 * PIECE_COLS) {
        size_t part = bf16_smaller(n - j, 2 * PIECE_COLS);
        pair_columns(rows, part, bf16_source_at(x, 0, j), PIECE_COLS, piece);
        transpose_piece(rows, (part + 1) / 2, piece, step, to + j / 2 * step);
    }
}

/* ---- b ---- */

size_t bf16_packed(size_t k, size_t n)
{
    return bf16_round_up(k, BF16_DEPTH) / 2 * bf16_round_up(n, BF16_PANEL);
}

static void pack_b(bool trans, size_t k, size_t n, struct bf16_source b, uint32_t *packed)
{
    size_t pairs = bf16_round_up(k, BF16_DEPTH) / 2;
    for (size_t j = 0; j < n; j += BF16_PANEL) {
        uint32_t *panel = packed + j * pairs;
        size_t cols = bf16_smaller(n - j, BF16_PANEL);
        size_t filled = trans && cols < BF16_PANEL ? 0 : (k + 1) / 2;
        memset(panel + filled * BF16_PANEL, 0, (pairs - filled) * BF16_PANEL * sizeof *packed);
        if (trans) pair_columns_transposed(cols, k, bf16_source_at(b, j, 0), BF16_PANEL, panel);
    }
    if (!trans) bf16_passes_here()->pair_rows(k, n, b, (struct bf16_panels){packed, BF16_PANEL, pairs * BF16_PANEL});
}

void bf16_pack(bool trans, size_t k, size_t n, const float *b, size_t ldb, uint32_t *packed)
{
    pack_b(trans, k, n, (struct bf16_source){b, NULL, ldb}, packed);
}

void bf16_pack_part(struct gemm_operand b, size_t k, size_t n, size_t part, size_t n_parts, uint32_t *packed)
{
    size_t panels = (n + BF16_PANEL - 1) / BF16_PANEL;
    size_t j = panels * part / n_parts * BF16_PANEL, end = panels * (part + 1) / n_parts * BF16_PANEL;
    if (j == end) return;
    bf16_pack(b.trans, k, bf16_smaller(end, n) - j, b.v + (b.trans ? j * b.ld : j), b.ld, packed + bf16_packed(k, j));
}

void bf16_pack_narrow(size_t k, size_t n, const uint16_t *b, size_t ldb, uint32_t *packed)
{
    pack_b(false, k, n, (struct bf16_source){NULL, b, ldb}, packed);
}

/* ---- a ---- */

void bf16_pair_terms(bool trans, size_t m, size_t k, struct bf16_source a, size_t step, uint32_t *to)
{
    if (!trans) pair_columns(m, k, a, step, to);
    for (size_t i = 0; trans && i < m; i += PIECE_COLS)
        pair_rows_transposed(k, bf16_smaller(m - i, PIECE_COLS), bf16_source_at(a, 0, i), step, to + i * step);
}

void bf16_set_rows(const struct bf16_kernels *kernels, bool trans, size_t k, struct bf16_source a, uint32_t *space,
                   struct bf16_strip *t)
{
    const size_t m = t->m, pairs = t->depth / 2, filled = (k + 1) / 2;
    assert(m <= BF16_ROWS);
    t->a = (const uint16_t *)space;
    t->row_step = t->depth;
    t->pair_step = 2;
    if (!trans && a.narrow != NULL && k == t->depth && m % kernels->rows == 0) {
        t->a = a.narrow;
        t->row_step = a.ld;
        return;
    }
    if (trans && !kernels->tiles) {
        bf16_passes_here()->pair_rows(k, m, a, (struct bf16_panels){space, BF16_ROWS, BF16_PANEL});
        t->row_step = 2;
        t->pair_step = 2 * BF16_ROWS;
        return;
    }
    for (size_t i = 0; i < m && filled < pairs; i++)
        memset(space + i * pairs + filled, 0, (pairs - filled) * sizeof *space);
    memset(space + m * pairs, 0, (bf16_round_up(m, kernels->rows) - m) * pairs * sizeof *space);
    bf16_pair_terms(trans, m, k, a, pairs, space);
}
