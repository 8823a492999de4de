/* Large products that skip the zeros of a. As in gemm_zeros.inc, the rows of a share a block of b
 * in the L1 cache. But a wide product has many such blocks side by side, so it pays to write the
 * nonzeros of a into lists first, and to sort its rows by the lengths of their lists. The
 * processor can then predict where a list ends, and two rows can run side by side. */

enum {
    LIST_N = GEMM_COLUMNS, /* columns of a tile */
    LIST_VECTORS = LIST_N / VW,
    LIST_ROWS = LIST_VECTORS < GROUP ? 2 : 1, /* of a tile */
    LIST_M = 256,                             /* the most rows of a block */
    SLICE_K = 96,                             /* the most terms of a slice */
    MAX_SLICES = 24,                          /* that are listed at once */
    MAX_LISTED = 72 * 1024, /* nonzeros of all slices, which stay in the L2 cache */
    ROWS_AHEAD = 4          /* between the prefetch of a row of c and its use */
};

/* The terms [p, p + k) of a block of a. */
struct slice {
    size_t p, k;
    size_t first;                       /* its first nonzero in the lists */
    uint16_t row[LIST_M + ROWS_AHEAD];  /* the rows, by rising length */
    uint8_t length[LIST_M / LIST_ROWS]; /* of the lists of each tile */
};

/* The lists of a tile's rows are interleaved, and padded to one length with zero times zero. */
struct lists {
    float *values;        /* [MAX_LISTED] */
    uint16_t *offsets;    /* [MAX_LISTED] of each value's row in `b` */
    struct slice *slices; /* [MAX_SLICES] */
    size_t n_slices, n_values;
    float *a; /* [LIST_M, SLICE_K] the slice that is being listed */
    float *b; /* [SLICE_K + 1, LIST_N] a block of b, and a row of zeros */
    float *c; /* [LIST_M, LIST_N] the sums between two slices */
};

static struct lists lists_in(struct scratch scratch)
{
    struct lists l = {0};
    l.values = scratch_take(&scratch, MAX_LISTED * sizeof *l.values);
    l.offsets = scratch_take(&scratch, MAX_LISTED * sizeof *l.offsets);
    l.slices = scratch_take(&scratch, MAX_SLICES * sizeof *l.slices);
    l.a = scratch_take(&scratch, LIST_M * SLICE_K * sizeof *l.a);
    l.b = scratch_take(&scratch, (SLICE_K + 1) * LIST_N * sizeof *l.b);
    l.c = scratch_take(&scratch, LIST_M * LIST_N * sizeof *l.c);
    memset(l.b + SLICE_K * LIST_N, 0, LIST_N * sizeof *l.b);
    return l;
}

/* ---- making the lists ---- */

static void sort_rows(size_t m, const uint8_t *count, uint16_t *row)
{
    uint16_t next[SLICE_K + 2] = {0};
    for (size_t i = 0; i < m; i++) next[count[i] + 1]++;
    for (size_t n = 1; n <= SLICE_K; n++) next[n] += next[n - 1];
    for (size_t i = 0; i < m; i++) row[next[count[i]]++] = (uint16_t)i;
    memset(row + m, 0, ROWS_AHEAD * sizeof *row);
}

ALWAYS_INLINE size_t count_nonzeros(const float *a, size_t k)
{
    size_t n = 0;
    for (size_t p = 0; p < k; p += VW)
        n += (size_t)__builtin_popcount(simd_nonzeros(simd_load(a + p)));
    return n;
}

/* Appends the lists of one tile. It writes whole vectors, and so a little beyond them. */
ALWAYS_INLINE void list_tile(struct lists *l, const uint16_t *rows, size_t k,
                             size_t length)
{
    float values[LIST_ROWS][SLICE_K + VW], *to_values = l->values + l->n_values;
    uint8_t terms[LIST_ROWS][SLICE_K + VW];
    uint16_t *to_offsets = l->offsets + l->n_values;
    UNROLLED(r, LIST_ROWS)
    {
        const float *a = l->a + rows[r] * SLICE_K;
        size_t n = 0;
        for (size_t p = 0; p < k; p += VW)
            n += simd_list_nonzeros(simd_load(a + p), p, values[r] + n, terms[r] + n);
        for (; n <= length; n += VW) {
            simd_store(values[r] + n, simd_all(0));
            memset(terms[r] + n, SLICE_K, VW);
        }
    }
    for (size_t first = 0; first < length; first += LINE)
#pragma GCC unroll 1
        for (size_t q = 0; q < LINE; q++) UNROLLED(r, LIST_ROWS)
            {
                to_values[(first + q) * LIST_ROWS + r] = values[r][first + q];
                to_offsets[(first + q) * LIST_ROWS + r] =
                    (uint16_t)(terms[r][first + q] * LIST_N);
            }
    l->n_values += LIST_ROWS * length;
}

NEVER_INLINE void add_slice(struct lists *l, const struct gemm *g, size_t p, size_t k)
{
    struct slice *s = &l->slices[l->n_slices++];
    uint8_t count[LIST_M];
    s->p = p;
    s->k = k;
    s->first = l->n_values;
    copy_block(operand_at(g->a, 0, p), g->m, k, l->a, SLICE_K);
    for (size_t i = 0; i < g->m; i++)
        count[i] = (uint8_t)count_nonzeros(l->a + i * SLICE_K, k);
    sort_rows(g->m, count, s->row);
    for (size_t i = 0; i < g->m; i += LIST_ROWS) {
        s->length[i / LIST_ROWS] = count[s->row[i + LIST_ROWS - 1]];
        list_tile(l, s->row + i, k, s->length[i / LIST_ROWS]);
    }
}

/* ---- multiplying ---- */

/* LIST_N columns of b from some row on, whether b is packed or not. */
struct b_block {
    const float *first;
    size_t ld, panel_step, k;
};

static struct b_block b_block_of(const struct gemm *g, const struct slice *s, size_t j)
{
    if (g->packed == NULL)
        return (struct b_block){g->b.v + s->p * g->b.ld + j, g->b.ld, PANEL, s->k};
    return (struct b_block){g->packed + j * g->k + s->p * PANEL, PANEL, PANEL * g->k,
                            s->k};
}

ALWAYS_INLINE const float *b_block_at(struct b_block b, size_t p, const size_t j)
{
    return b.first + p * b.ld + j / PANEL * b.panel_step + j % PANEL;
}

ALWAYS_INLINE void add_lists(size_t length, const float *values, const uint16_t *offsets,
                             const float *b, simd *s)
{
    const float *end = values + LIST_ROWS * length;
    /* Without these hints, gcc reloads the pointers from the stack for every term. */
    KEEP_IN_REGISTER(b);
    KEEP_IN_REGISTER(end);
#pragma GCC unroll 2
    for (; values != end; values += LIST_ROWS, offsets += LIST_ROWS) {
        KEEP_IN_REGISTER(offsets);
        UNROLLED(r, LIST_ROWS)
        {
            const simd x = simd_all(values[r]);
            const float *row = b + offsets[r];
            KEEP_IN_REGISTER(row);
            UNROLLED(v, LIST_VECTORS)
            s[r * LIST_VECTORS + v] =
                simd_fma(x, simd_load(row + v * VW), s[r * LIST_VECTORS + v]);
        }
    }
}

/* Adds one slice to the sums, and prefetches the next block of b. An outer slice goes from g's start
 * to g's c. The others stay in l->c. */
ALWAYS_INLINE void run_lists(const bool outer, struct gemm g, const struct lists *l,
                             const struct slice *slice, struct b_block next)
{
    const float *values = l->values + slice->first, *b = l->b;
    const uint16_t *offsets = l->offsets + slice->first;
    const size_t each = (next.k * LIST_ROWS + g.m - 1) / g.m;
    float *c = l->c;
    g.n = LIST_N;
    for (size_t i = 0, p = 0; i < g.m; i += LIST_ROWS) {
        const size_t length = slice->length[i / LIST_ROWS];
        simd s[LIST_ROWS * LIST_VECTORS];
        UNROLLED(r, LIST_ROWS)
        {
            const size_t row = slice->row[i + r], later = slice->row[i + r + ROWS_AHEAD];
            if (outer) {
                begin_sums(1, LIST_VECTORS, &g, row, s + r * LIST_VECTORS);
                prefetch_row(LIST_VECTORS, g.c + later * g.ldc);
                if (g.start != NULL)
                    prefetch_row(LIST_VECTORS, g.start + later * g.ld_start);
                if (g.mask != NULL) prefetch_row(LIST_VECTORS, g.mask + later * g.ldc);
            } else {
                UNROLLED(v, LIST_VECTORS)
                s[r * LIST_VECTORS + v] = simd_load(c + row * LIST_N + v * VW);
                prefetch_row(LIST_VECTORS, c + later * LIST_N);
            }
        }
        for (size_t end = smaller(p + each, next.k); p < end; p++)
            UNROLLED(line, LIST_N / LINE) PREFETCH_FAR(b_block_at(next, p, line * LINE));
        add_lists(length, values, offsets, b, s);
        values += LIST_ROWS * length;
        offsets += LIST_ROWS * length;
        UNROLLED(r, LIST_ROWS)
        {
            const size_t row = slice->row[i + r];
            if (outer)
                end_sums(1, LIST_VECTORS, &g, row, s + r * LIST_VECTORS);
            else
                UNROLLED(v, LIST_VECTORS)
            simd_store(c + row * LIST_N + v * VW, s[r * LIST_VECTORS + v]);
        }
    }
}

NEVER_INLINE void run_slice(const struct gemm *g, const struct lists *l,
                            const struct slice *s, struct b_block b, struct b_block next)
{
    float *copy = l->b;
    for (size_t p = 0; p < b.k; p++) UNROLLED(v, LIST_VECTORS)
    simd_store(copy + p * LIST_N + v * VW, simd_load(b_block_at(b, p, v * VW)));
    if (g->start == l->c && g->c == l->c && s + 1 < l->slices + l->n_slices)
        run_lists(false, *g, l, s, next);
    else
        run_lists(true, *g, l, s, next);
}

/* Multiplies all slices by the LIST_N columns of b from j on. `to` has those columns of c. */
static void run_slices(const struct gemm *g, const struct lists *l, size_t j,
                       const struct gemm *to)
{
    for (const struct slice *s = l->slices, *last = s + l->n_slices - 1; s <= last; s++) {
        struct gemm t = gemm_terms(to, s->p, s->k);
        if (s > l->slices) {
            t.start = l->c;
            t.ld_start = LIST_N;
        }
        if (s < last) {
            t.c = l->c;
            t.ldc = LIST_N;
        }
        struct b_block next = {0};
        if (s < last)
            next = b_block_of(g, s + 1, j);
        else if (j + LIST_N < g->n)
            next = b_block_of(g, l->slices, j + LIST_N);
        run_slice(&t, l, s, b_block_of(g, s, j), next);
    }
}

/* Multiplies all slices by the LIST_N columns of b from j on, where g = swapped(whole). The result
 * is transposed into the matching rows of whole->c. */
static void run_swapped_slices(const struct gemm *g, const struct lists *l, size_t j,
                               const struct gemm *whole)
{
    const struct gemm part = gemm_part(whole, j, LIST_N, 0, whole->n);
    const float *start = l->slices->p > 0 ? part.c : part.start;
    const struct gemm to = {.m = g->m,
                            .n = LIST_N,
                            .k = g->k,
                            .c = l->c,
                            .ldc = LIST_N,
                            .start = start != NULL ? l->c : NULL,
                            .ld_start = LIST_N};
    if (start != NULL) transpose(LIST_N, g->m, start, part.ldc, l->c, LIST_N);
    run_slices(g, l, j, &to);
    transpose_out(l->c, LIST_N, &part);
}

/* Lists as many slices as fit, multiplies them by all columns of b, and repeats. */
static void listed_block(const struct gemm *block, bool swaps, struct lists *l)
{
    const struct gemm g = swaps ? swapped(block) : *block;
    for (size_t p = 0, k = block_size(g.k, SLICE_K, 8); p < g.k;) {
        l->n_slices = l->n_values = 0;
        for (; p < g.k && l->n_slices < MAX_SLICES &&
               l->n_values + g.m * k + LIST_ROWS * LINE <= MAX_LISTED;
             p += k)
            add_slice(l, &g, p, smaller(k, g.k - p));
        for (size_t j = 0; j < g.n; j += LIST_N) {
            if (swaps) {
                run_swapped_slices(&g, l, j, block);
                continue;
            }
            const struct gemm to = gemm_part(&g, 0, g.m, j, LIST_N);
            run_slices(&g, l, j, &to);
        }
    }
}

/* With `swaps`, it skips the zeros of b. The edges of c that fill no tile get all their terms. */
NEVER_INLINE void listed_product(const struct gemm *g, bool swaps, struct scratch scratch)
{
    struct lists l = lists_in(scratch);
    const size_t m = g->m - g->m % (swaps ? LIST_N : LIST_ROWS);
    const size_t n = g->n - g->n % (swaps ? LIST_ROWS : LIST_N);
    const size_t rows = swaps ? n : m, size = block_size(rows, LIST_M, LINE);
    for (size_t i = 0; i < rows; i += size) {
        const size_t some = smaller(size, rows - i);
        const struct gemm block =
            swaps ? gemm_part(g, 0, m, i, some) : gemm_part(g, i, some, 0, n);
        listed_block(&block, swaps, &l);
    }
    if (n < g->n) {
        const struct gemm right = gemm_part(g, 0, m, n, g->n - n);
        dense_product(&right);
    }
    if (m < g->m) {
        const struct gemm below = gemm_part(g, m, g->m - m, 0, g->n);
        dense_product(&below);
    }
}

/* The lists must serve enough columns, and each copy of a block of b enough rows. Columns at the
 * edge lose what eight others gain. */
static bool listing_pays(const struct gemm *g, bool swaps)
{
    const size_t rows = swaps ? g->n : g->m, columns = swaps ? g->m : g->n;
    if (g->packed == NULL && g->b.trans) return false;
    const size_t least = g->a.trans || LIST_ROWS == 1 ? 512 : 768;
    return g->k >= 256 && rows >= 128 && columns >= least + 8 * (columns % LIST_N);
}

/* Tiles of two rows load more for each multiply-add, and so need more zeros to beat dense tiles. */
static bool lists_are_too_long(const struct gemm *g, bool swaps)
{
    const struct gemm t = swaps ? swapped(g) : *g;
    return LIST_ROWS > 1 && percent_of_a(&t) > 56;
}
