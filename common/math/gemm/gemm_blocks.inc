/* Large products that compute every term. They use the tiles of gemm_dense.inc, on copies of
 * their operands in scratch space. In place, each term of a transposed a lies in another cache
 * line, and rows that are a multiple of 4 KiB apart compete for a few sets of the caches. */

enum {
    COPY_LD = DENSE_K + LINE, /* of the copy of a; it spreads the rows over the sets */
    COPY_M = 264,             /* rows of a that stay in the L2 cache while b passes */
    COPY_N = 512,             /* columns of b that stay there while a passes ... */
    STRIP_M = 48              /* ... in strips of so many rows */
};

/* Multiplies a strip of a transposed a by a packed b. The last panels prefetch the next strip. */
static void run_strip(struct gemm g, const float *packed, float *a)
{
    const struct gemm_operand next = operand_at(g.a, g.m, 0);
    transpose(g.k, g.m, g.a.v, g.a.ld, a, COPY_LD);
    g.a = (struct gemm_operand){a, COPY_LD, false};
    for (size_t j = 0, n = g.n; j < n; j += PANEL) {
        const size_t column = (n - 1 - j) / PANEL * PANEL;
        const struct ahead ahead = {column < STRIP_M ? next.v + column : NULL, next.ld};
        if (j > 0) move_right(&g, PANEL);
        g.n = smaller(n - j, PANEL);
        run_panel(&g, packed + j * g.k, panel_width(g.n), ahead);
    }
}

/* As pack(), for a b that is not in the cache. A few rows go through at once, and prefetch the next. */
static void pack_by_bands(struct gemm_operand b, size_t k, size_t n, float *packed)
{
    enum { BAND = 8 };
    for (size_t p = 0; p < k; p += BAND)
        for (size_t j = 0; j < n; j += PANEL) {
            const size_t ld = panel_width(n - j);
            UNROLLED(r, BAND)
            UNROLLED(line, (PANEL + LINE - 1) / LINE)
            PREFETCH_FAR(b.v + (p + BAND + r) * b.ld + j + line * LINE);
            pack_block(operand_at(b, p, j), smaller(k - p, BAND), smaller(n - j, PANEL),
                       packed + j * k + p * ld, ld);
        }
}

/* The gradient of a weight matrix: a is transposed, and b is not packed. */
NEVER_INLINE void product_by_strips(const struct gemm *g, struct scratch scratch)
{
    const size_t n = block_size(g->n, COPY_N, PANEL), k = block_size(g->k, DENSE_K, 8);
    float *a = scratch_take(&scratch, STRIP_M * COPY_LD * sizeof *a);
    float *b = scratch_take(&scratch, k * round_up(n, VW) * sizeof *b);
    for (size_t j = 0; j < g->n; j += n) {
        const struct gemm columns = gemm_part(g, 0, g->m, j, smaller(n, g->n - j));
        for (size_t p = 0; p < g->k; p += k) {
            const struct gemm t = gemm_terms(&columns, p, smaller(k, g->k - p));
            pack_by_bands(t.b, t.k, t.n, b);
            for (size_t i = 0; i < t.m; i += STRIP_M)
                run_strip(gemm_part(&t, i, smaller(STRIP_M, t.m - i), 0, t.n), b, a);
        }
    }
}

static bool strips_pay(const struct gemm *g)
{
    return g->a.trans && g->packed == NULL && g->a.ld >= 128 && g->n >= 12 * VW;
}

NEVER_INLINE void product_with_copied_a(const struct gemm *g, struct scratch scratch)
{
    const size_t m = block_size(g->m, COPY_M, TILE_ROWS),
                 k = block_size(g->k, DENSE_K, 8);
    float *a = scratch_take(&scratch, m * COPY_LD * sizeof *a);
    for (size_t i = 0; i < g->m; i += m) {
        const struct gemm rows = gemm_part(g, i, smaller(m, g->m - i), 0, g->n);
        for (size_t p = 0; p < g->k; p += k) {
            struct gemm t = gemm_terms(&rows, p, smaller(k, g->k - p));
            copy_block(t.a, t.m, t.k, a, COPY_LD);
            t.a = (struct gemm_operand){a, COPY_LD, false};
            run_panels(&rows, p, &t);
        }
    }
}

static bool copying_a_pays(const struct gemm *g)
{
    return g->a.ld % 1024 == 0 && g->n >= 32 * VW;
}
