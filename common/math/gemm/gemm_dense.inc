/* Products that compute every term. A tile of c stays in registers while it runs through a
 * block of k. a is read in place, and b one panel at a time. */

enum {
    TILE_ROWS = 6,
    THIN_ROWS = 8,    /* of a tile of one vector, which needs more sums to hide latency */
    WIDE_VECTORS = 8, /* of a tile of one row, for the same reason */
    DENSE_K = 256,    /* of a block */
    DENSE_M = 384,    /* of a block; its part of a stays in the L2 cache */
    ONE_ROW_K = 8 /* of a block, if one row reads b in the order in which it is stored */
};

#define EACH_SUM                                                                         \
    UNROLLED(r, rows)                                                                    \
    UNROLLED(v, vectors)

/* These access vector v of a row of c. Only `last` floats of the last vector exist. */
ALWAYS_INLINE simd load_of(const float *row, const size_t v, const size_t vectors,
                           size_t last)
{
    return v + 1 < vectors ? simd_load(row + v * VW)
                           : simd_load_first(row + v * VW, last);
}

ALWAYS_INLINE void store_of(float *row, const size_t v, const size_t vectors, size_t last,
                            simd s)
{
    if (v + 1 < vectors)
        simd_store(row + v * VW, s);
    else
        simd_store_first(row + v * VW, last, s);
}

/* Loads the sums s[rows * vectors] with which rows [i, i + rows) of g begin. */
ALWAYS_INLINE void begin_sums(const size_t rows, const size_t vectors,
                              const struct gemm *g, size_t i, simd *s)
{
    const size_t last = g->n - (vectors - 1) * VW;
    if (g->start != NULL) {
        EACH_SUM s[r * vectors + v] =
            load_of(g->start + (i + r) * g->ld_start, v, vectors, last);
    } else {
        EACH_SUM s[r * vectors + v] = simd_all(0);
    }
}

/* Applies bias, relu and mask to the sums and stores them. */
ALWAYS_INLINE void end_sums(const size_t rows, const size_t vectors, const struct gemm *g,
                            size_t i, simd *s)
{
    const size_t last = g->n - (vectors - 1) * VW, ldc = g->ldc;
    UNROLLED(v, vectors)
    {
        /* Adding +0 turns -0 into +0, so a skipped term cannot change the sign of a zero. */
        simd bias = simd_all(0);
        if (g->bias != NULL) bias = simd_add(bias, load_of(g->bias, v, vectors, last));
        UNROLLED(r, rows) s[r * vectors + v] = simd_add(s[r * vectors + v], bias);
    }
    if (g->relu) {
        EACH_SUM s[r * vectors + v] = simd_relu(s[r * vectors + v]);
    }
    if (g->mask != NULL) {
        EACH_SUM s[r * vectors + v] = simd_where_positive(
            load_of(g->mask + (i + r) * ldc, v, vectors, last), s[r * vectors + v]);
    }
    float *c = g->c + i * ldc;
    EACH_SUM store_of(c + r * ldc, v, vectors, last, s[r * vectors + v]);
}

/* Memory that a tile prefetches for later tiles, one cache line for each term. The layers of
 * a deep model do not fit in the L2 cache, and the L3 cache of many servers is slow. */
struct ahead {
    const float *at;
    size_t step;
};

ALWAYS_INLINE void add_term(const size_t rows, const size_t vectors, const float *a,
                            size_t row_step, const float *b, simd *s)
{
    simd y[WIDE_VECTORS];
    UNROLLED(v, vectors) y[v] = simd_load(b + v * VW);
    EACH_SUM s[r * vectors + v] =
        simd_fma(simd_all(a[r * row_step]), y[v], s[r * vectors + v]);
}

/* The usual tile of a large product: it is whole, b is packed, a is not transposed, and nothing
 * is left to prefetch. With AVX2, a core can barely issue the instructions of the general loop
 * as fast as it multiplies. */
NEVER_INLINE void run_usual_tile(const struct gemm *g, const float *b, size_t i)
{
    const size_t lda = g->a.ld;
    const float *a = g->a.v + i * lda;
    simd s[TILE_ROWS * VECTORS];
    begin_sums(TILE_ROWS, VECTORS, g, i, s);
#pragma GCC unroll 4
    for (const float *end = a + g->k; a != end; a++, b += PANEL)
        add_term(TILE_ROWS, VECTORS, a, lda, b, s);
    end_sums(TILE_ROWS, VECTORS, g, i, s);
}

ALWAYS_INLINE void run_tile(const size_t rows, const size_t vectors, const struct gemm *g,
                            const float *b, size_t ldb, size_t i, struct ahead ahead)
{
    const size_t row_step = g->a.trans ? 1 : g->a.ld, k_step = g->a.trans ? g->a.ld : 1;
    const float *a = g->a.v + i * row_step;
    simd s[TILE_ROWS * VECTORS];
    begin_sums(rows, vectors, g, i, s);
#pragma GCC unroll 2
    for (size_t left = g->k; left > 0; left--, a += k_step, b += ldb) {
        if (rows > 1 && vectors > 1) PREFETCH_FAR(ahead.at);
        ahead.at += ahead.step;
        add_term(rows, vectors, a, row_step, b, s);
    }
    end_sums(rows, vectors, g, i, s);
}

/* Prefetches c and the mask for the tile at row i. */
ALWAYS_INLINE void prefetch_sums(const size_t vectors, const struct gemm *g, size_t i)
{
    for (size_t r = i; r < smaller(i + TILE_ROWS, g->m); r++)
        UNROLLED(line, (vectors * VW + LINE - 1) / LINE)
        {
            PREFETCH_FAR(g->c + r * g->ldc + line * LINE);
            if (g->mask != NULL) PREFETCH(g->mask + r * g->ldc + line * LINE);
        }
}

/* The first tiles prefetch the next panel of b, one column of cache lines each. The others
 * prefetch a transposed a, whose rows are too far apart for the processor's own prefetching. */
ALWAYS_INLINE struct ahead ahead_of(const struct gemm *g, size_t i, struct ahead next_b)
{
    size_t column = i / TILE_ROWS * LINE;
    if (next_b.at != NULL && column < PANEL)
        return (struct ahead){next_b.at + column, next_b.step};
    if (g->a.trans) return (struct ahead){g->a.v + i + 2 * LINE, g->a.ld};
    return (struct ahead){g->a.v, 0};
}

/* Eight rows are split 4 + 4, not 6 + 2, because a tile of two rows would stall on the
 * latency of its own sums. */
ALWAYS_INLINE void run_tiles(const size_t vectors, const struct gemm *g, const float *b,
                             size_t ldb, struct ahead next_b)
{
    const bool is_usual = vectors == VECTORS && g->k >= 64 && ldb == PANEL && !g->a.trans;
    for (size_t i = 0, rows; i < g->m; i += rows) {
        size_t left = g->m - i;
        struct ahead ahead = ahead_of(g, i, next_b);
        rows = left == 7 || left == 8 ? 4 : smaller(left, TILE_ROWS);
        if (vectors == 1 && left >= THIN_ROWS && (left == THIN_ROWS || left > 11))
            rows = THIN_ROWS;
        if (g->ldc > PANEL && rows < left) prefetch_sums(vectors, g, i + rows);
        if (rows == TILE_ROWS && is_usual && ahead.step == 0)
            run_usual_tile(g, b, i);
        else if (rows == TILE_ROWS)
            run_tile(TILE_ROWS, vectors, g, b, ldb, i, ahead);
        else if (vectors == 1 && rows == THIN_ROWS)
            run_tile(THIN_ROWS, 1, g, b, ldb, i, ahead);
        else if (rows == 5)
            run_tile(5, vectors, g, b, ldb, i, ahead);
        else if (rows == 4)
            run_tile(4, vectors, g, b, ldb, i, ahead);
        else if (rows == 3)
            run_tile(3, vectors, g, b, ldb, i, ahead);
        else if (rows == 2)
            run_tile(2, vectors, g, b, ldb, i, ahead);
        else
            run_tile(1, vectors, g, b, ldb, i, ahead);
    }
}

/* g has at most PANEL columns. b replaces its b, and can be read in whole vectors. */
static void run_panel(const struct gemm *g, const float *b, size_t ldb,
                      struct ahead next_b)
{
    switch ((g->n + VW - 1) / VW) {
    case 1:
        run_tiles(1, g, b, ldb, next_b);
        break;
#if VECTORS == 4
    case 2:
        run_tiles(2, g, b, ldb, next_b);
        break;
    case 3:
        run_tiles(3, g, b, ldb, next_b);
        break;
#endif
    default:
        run_tiles(VECTORS, g, b, ldb, next_b);
    }
}

/* Copying b pays from a few tiles on, unless its rows are adjacent already. */
static bool reads_b_in_place(const struct gemm *g)
{
    return !g->b.trans && g->n % VW == 0 && (g->m <= 4 * TILE_ROWS || g->b.ld <= PANEL);
}

NEVER_INLINE void copy_and_run_panel(const struct gemm *g, struct ahead next_b)
{
    _Alignas(64) float copy[DENSE_K * PANEL];
    size_t ld = panel_width(g->n);
    pack_block(g->b, g->k, g->n, copy, ld);
    run_panel(g, copy, ld, next_b);
}

/* Moves a part of a product n columns to the right, except for its b. This is cheaper than
 * gemm_part, which matters if k and m are small. */
static inline void move_right(struct gemm *part, size_t n)
{
    part->c += n;
    if (part->start != NULL) part->start += n;
    if (part->bias != NULL) part->bias += n;
    if (part->mask != NULL) part->mask += n;
}

/* Computes some terms of g from p on. `panel` begins as gemm_terms() of those, and is used up. */
static void run_panels(const struct gemm *g, size_t p, struct gemm *panel)
{
    const size_t k = panel->k;
    for (size_t j = 0; j < g->n; j += PANEL) {
        size_t next = j + PANEL < g->n ? j + PANEL : 0, next_p = next > 0 ? p : p + k;
        struct ahead next_b = {NULL, 0};
        if (j > 0) move_right(panel, PANEL);
        panel->n = smaller(g->n - j, PANEL);
        if (g->packed != NULL) {
            size_t ld = panel_width(g->n - j), next_ld = panel_width(g->n - next);
            if (next_p < g->k)
                next_b =
                    (struct ahead){g->packed + next * g->k + next_p * next_ld, next_ld};
            run_panel(panel, g->packed + j * g->k + p * ld, ld, next_b);
            continue;
        }
        panel->b.v = operand_at(g->b, p, j).v;
        if (!g->b.trans && next_p < g->k)
            next_b = (struct ahead){operand_at(g->b, next_p, next).v, g->b.ld};
        if (reads_b_in_place(panel))
            run_panel(panel, panel->b.v, panel->b.ld, next_b);
        else
            copy_and_run_panel(panel, next_b);
    }
}

/* Computes as many columns of a single row as fill wide tiles, and returns their number. */
static size_t one_row_product(const struct gemm *g)
{
    enum { WIDE = WIDE_VECTORS * VW };
    size_t n = g->n / WIDE * WIDE, k = n > WIDE ? ONE_ROW_K : g->k;
    for (size_t p = 0; p < g->k && n > 0; p += k) {
        struct gemm tile = gemm_terms(g, p, smaller(k, g->k - p));
        tile.n = WIDE;
        for (size_t j = 0; j < n; j += WIDE, move_right(&tile, WIDE))
            run_tile(1, WIDE_VECTORS, &tile, tile.b.v + j, tile.b.ld, 0,
                     (struct ahead){tile.b.v, 0});
    }
    return n;
}

/* Cutting a small product into its only block would take a noticeable share of its time. */
static bool run_single_panel(const struct gemm *g)
{
    if (g->n > PANEL || g->k > DENSE_K) return false;
    if (g->packed != NULL)
        run_panel(g, g->packed, panel_width(g->n), (struct ahead){0});
    else if (reads_b_in_place(g))
        run_panel(g, g->b.v, g->b.ld, (struct ahead){0});
    else
        copy_and_run_panel(g, (struct ahead){0});
    return true;
}

static void dense_product(const struct gemm *g)
{
    if (run_single_panel(g)) return;
    size_t j = g->m == 1 && g->packed == NULL && !g->b.trans ? one_row_product(g) : 0;
    size_t m = block_size(g->m, DENSE_M, TILE_ROWS), k = block_size(g->k, DENSE_K, 8);
    for (size_t i = 0; i < g->m && j < g->n; i += m) {
        const struct gemm rows = gemm_part(g, i, smaller(m, g->m - i), j, g->n - j);
        for (size_t p = 0; p < g->k; p += k) {
            struct gemm terms = gemm_terms(&rows, p, smaller(k, g->k - p));
            run_panels(&rows, p, &terms);
        }
    }
}
