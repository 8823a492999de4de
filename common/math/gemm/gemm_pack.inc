/* Packing. A packed b[k, n] is a sequence of contiguous panels [k, PANEL]. The last panel is
 * narrower if n is not a multiple of PANEL, and is padded with zeros to whole vectors. */

/* Returns the row stride of the panel that begins `left` columns before the end. */
static inline size_t panel_width(size_t left)
{
    return left >= PANEL ? PANEL : round_up(left, VW);
}

/* to[j, i] = from[i, j] for from[rows, n]. */
static void transpose(size_t rows, size_t n, const float *from, size_t ld_from, float *to,
                      size_t ld_to)
{
    if (rows < 8 || n < 8) {
        for (size_t i = 0; i < rows; i++)
            for (size_t j = 0; j < n; j++) to[j * ld_to + i] = from[i * ld_from + j];
        return;
    }
    /* The last squares overlap their neighbours. */
    for (size_t i = 0; i < rows; i += 8)
        for (size_t j = 0; j < n; j += 8) {
            size_t row = smaller(i, rows - 8), column = smaller(j, n - 8);
            /* Each square prefetches half of the lines that are two squares below it. */
            UNROLLED(r, 4) PREFETCH(from + (i + 16 + j % LINE / 2 + r) * ld_from + j);
            transpose_8x8(from + row * ld_from + column, ld_from,
                          to + column * ld_to + row, ld_to);
        }
}

/* Copies b[k, n] to rows of `ld` floats, and pads them to whole vectors. */
static void pack_block(struct gemm_operand b, size_t k, size_t n, float *to, size_t ld)
{
    size_t whole = n / VW * VW;
    if (b.trans) {
        for (size_t p = 0; p < k && whole < n; p++)
            simd_store(to + p * ld + whole, simd_all(0));
        transpose(n, k, b.v, b.ld, to, ld);
        return;
    }
    for (size_t p = 0; p < k; p++, b.v += b.ld, to += ld) {
        size_t j = 0;
        for (; j + PANEL <= n; j += PANEL)
            UNROLLED(v, VECTORS) simd_store(to + j + v * VW, simd_load(b.v + j + v * VW));
        for (; j < n; j += VW)
            simd_store(to + j, simd_load_first(b.v + j, smaller(n - j, VW)));
    }
}

static inline struct gemm_operand operand_at(struct gemm_operand x, size_t row,
                                             size_t column)
{
    x.v += x.trans ? column * x.ld + row : row * x.ld + column;
    return x;
}

/* As pack_block, for an operand that is probably not in the cache. */
static void copy_block(struct gemm_operand x, size_t m, size_t n, float *to, size_t ld)
{
    enum { AHEAD = 8 }; /* rows */
    if (x.trans) {
        pack_block(x, m, n, to, ld);
        return;
    }
    for (size_t i = 0; i < m; i++) {
        for (size_t j = 0; j < n; j += LINE) PREFETCH_FAR(x.v + (i + AHEAD) * x.ld + j);
        pack_block(operand_at(x, i, 0), 1, n, to + i * ld, ld);
    }
}

enum { PIECE = 32 }; /* rows of a panel that are packed together */

/* Packs the piece of b[k, n] that begins at (p, j), where b is stored in the listed rows. */
NEVER_INLINE void pack_listed(struct gemm_operand b, const size_t *rows, size_t p,
                              size_t j, size_t k, size_t n, float *to, size_t ld)
{
    for (size_t i = 0; !b.trans && i < k; i++)
        pack_block(operand_at(b, rows[p + i], j), 1, n, to + i * ld, ld);
    if (!b.trans) return;
    _Alignas(64) float piece[PANEL * PIECE];
    for (size_t i = 0; i < n; i++) {
        const struct gemm_operand row = {b.v + rows[j + i] * b.ld + p, b.ld, false};
        pack_block(row, 1, k, piece + i * PIECE, PIECE);
    }
    pack_block((struct gemm_operand){piece, PIECE, true}, k, n, to, ld);
}

/* The parts are ranges of pieces [PIECE, PANEL], in the order in which b is stored. */
static void pack_rows(struct gemm_operand b, const size_t *rows, size_t k, size_t n,
                      size_t part, size_t n_parts, float *packed)
{
    size_t down = (k + PIECE - 1) / PIECE, across = (n + PANEL - 1) / PANEL;
    size_t end = down * across * (part + 1) / n_parts;
    for (size_t i = down * across * part / n_parts; i < end; i++) {
        size_t p = (b.trans ? i % down : i / across) * PIECE,
               j = (b.trans ? i / down : i % across) * PANEL, ld = panel_width(n - j);
        size_t terms = smaller(k - p, PIECE), columns = smaller(n - j, PANEL);
        float *to = packed + j * k + p * ld;
        if (rows != NULL)
            pack_listed(b, rows, p, j, terms, columns, to, ld);
        else
            pack_block(operand_at(b, p, j), terms, columns, to, ld);
    }
}

static void pack(struct gemm_operand b, size_t k, size_t n, size_t part, size_t n_parts,
                 float *packed)
{
    pack_rows(b, NULL, k, n, part, n_parts, packed);
}
