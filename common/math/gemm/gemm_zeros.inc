/* Products that skip the zeros of a. At least half of the outputs of a ReLU, and of their
 * gradients, tend to be zero, and a zero term does not change a chain.
 *
 * Each row has its zeros elsewhere, so a tile is a single row. It loads a vector of b for
 * every multiply-add, and the block of b that the rows share must stay in the L1 cache. */

enum {
    GROUP = 8,      /* vectors of a tile, which hide the latency of the sums */
    MAX_GROUP = 11, /* ... of the last tile of a row */
    MIN_GROUP = 4,  /* ... of the only tile of a row */
    MAX_PANELS = (MAX_GROUP + VECTORS - 1) / VECTORS,
    ZEROS_B = 9216,     /* the most floats of a block of b */
    ZEROS_K = 576,      /* the most terms whose zeros are found at once */
    ZEROS_M = 144,      /* the most rows of a block */
    TRANSPOSED_K = 256, /* terms of a that are transposed at once */
    SWAPPED_N = 416     /* columns of a transposed c that are computed at once */
};

/* ---- choosing the method ---- */

/* Estimates the percentage of x[rows, n] that is not zero. n is at least VW. */
static size_t percent_nonzero(const float *x, size_t ld, size_t rows, size_t n)
{
    enum { SAMPLES = 256 / VW };
    size_t count = 0;
    for (size_t i = 0; i < SAMPLES; i++) {
        const float *sample = x + i * rows / SAMPLES * ld + i * (n / VW) / SAMPLES * VW;
        count += (size_t)__builtin_popcount(simd_nonzeros(simd_load(sample)));
    }
    return count * 100 / 256;
}

static size_t percent_of_a(const struct gemm *g)
{
    return g->a.trans ? percent_nonzero(g->a.v, g->a.ld, g->k, g->m)
                      : percent_nonzero(g->a.v, g->a.ld, g->m, g->k);
}

static bool skipping_pays(const struct gemm *g)
{
    if (g->n <= (MIN_GROUP - 1) * VW || g->k < 32 || g->m < (g->packed != NULL ? 16 : 32))
        return false;
    return percent_of_a(g) <= (g->n >= GROUP * VW ? 66 : 56);
}

/* ---- blocks ---- */

/* Some terms of a group of packed panels. */
struct panels {
    const float *first; /* row 0 of the first panel */
    size_t k, p;        /* the rows of each panel, and the first one to read */
};

/* One bit for each element of a row of a, set if it is not zero. The bits may be read in words
 * that begin at any byte. */
typedef uint64_t nonzeros[ZEROS_K / 64 + 1];
_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "words begin at any byte");

static void find_nonzeros(const float *a, size_t lda, size_t m, size_t k, nonzeros *bits)
{
    for (size_t i = 0; i < m; i++, a += lda) {
        uint64_t *word = bits[i], rest = 0;
        size_t p = 0;
        for (; p + 64 <= k; p += 64) {
            uint64_t found = 0;
            UNROLLED(line, 64 / LINE) PREFETCH(a + 3 * lda + p + line * LINE);
            UNROLLED(v, 64 / VW)
            found |= (uint64_t)simd_nonzeros(simd_load(a + p + v * VW)) << v * VW;
            *word++ = found;
        }
        for (size_t q = p; q < k; q += VW)
            rest |= (uint64_t)simd_nonzeros(simd_load_first(a + q, smaller(k - q, VW)))
                    << (q - p);
        *word = rest;
        if (p < k) word[1] = 0;
    }
}

/* The terms [p, p + k) of the columns of one tile, for all rows. */
struct skip_block {
    const struct gemm *g; /* all terms of these columns */
    const uint8_t *bits;  /* nonzeros of a[0, p] on */
    size_t p, k;
    struct panels b;
    struct prefetch_rows next_b[MAX_PANELS];
    size_t n_next_b;
    struct prefetch_rows *next_a;
};

/* Each row prefetches a little of the next block of b, and after that of the next a. */
ALWAYS_INLINE void prefetch_next(struct skip_block *t)
{
    if (t->n_next_b == 0) {
        prefetch_some(t->next_a, 1);
        return;
    }
    struct prefetch_rows *b = &t->next_b[t->n_next_b - 1];
    prefetch_some(b, 1);
    t->n_next_b -= b->rows == 0;
}

ALWAYS_INLINE void prefetch_row(const size_t vectors, const float *row)
{
    UNROLLED(line, (vectors * VW + LINE - 1) / LINE) PREFETCH(row + line * LINE);
}

#define WIDTH_OF(panel) ((panel) < vectors / VECTORS ? PANEL : vectors % VECTORS * VW)

ALWAYS_INLINE void add_nonzeros(const size_t vectors, uint64_t left, const float *a,
                                const float *const *panels, simd *s)
{
    for (; left != 0; left &= left - 1) {
        size_t p = (size_t)__builtin_ctzll(left);
        simd x = simd_all(a[p]);
        UNROLLED(j, (vectors + VECTORS - 1) / VECTORS)
        {
            const size_t width = WIDTH_OF(j);
            const float *row = panels[j] + p * width;
            /* Indexed addresses would cost Intel processors an operation for each load. */
            KEEP_IN_REGISTER(row);
            UNROLLED(v, width / VW)
            s[j * VECTORS + v] = simd_fma(x, simd_load(row + v * VW), s[j * VECTORS + v]);
        }
    }
}

ALWAYS_INLINE void skip_in_rows(const size_t vectors, const bool finish,
                                struct skip_block *t)
{
    static const float zeros[MAX_GROUP * VW];
    const struct gemm *g = t->g;
    const size_t m = g->m, lda = g->a.ld, ldc = g->ldc, last = g->n - (vectors - 1) * VW,
                 ld_from = t->p > 0           ? ldc
                           : g->start != NULL ? g->ld_start
                                              : 0;
    const float *from = t->p > 0 ? g->c : g->start != NULL ? g->start : zeros;
    const float *a = g->a.v + t->p, *panels[MAX_PANELS];
    const uint64_t terms = UINT64_MAX >> (64 - t->k);
    const uint8_t *bits = t->bits;
    const bool first = t->p == 0;
    float *c = g->c;
    UNROLLED(j, (vectors + VECTORS - 1) / VECTORS)
    {
        const float *panel = t->b.first + j * PANEL * t->b.k + t->b.p * WIDTH_OF(j);
        KEEP_IN_REGISTER(panel); /* or the sum is computed again for every term */
        panels[j] = panel;
    }
    for (size_t i = 0; i < m;
         i++, a += lda, from += ld_from, c += ldc, bits += sizeof(nonzeros)) {
        simd s[MAX_GROUP];
        uint64_t word;
        memcpy(&word, bits, sizeof word);
        UNROLLED(v, vectors) s[v] = load_of(from, v, vectors, last);
        prefetch_next(t);
        if (first) prefetch_row(vectors, c + 2 * ldc);
        if (finish && g->mask != NULL) prefetch_row(vectors, g->mask + (i + 1) * ldc);
        add_nonzeros(vectors, word & terms, a, panels, s);
        if (finish) {
            end_sums(1, vectors, g, i, s);
        } else {
            UNROLLED(v, vectors) store_of(c, v, vectors, last, s[v]);
        }
    }
}

/* Each width is a function of its own, which leaves the most registers to its loops. */
#define SKIP_IN_ROWS(vectors)                                                            \
    static void skip_in_rows_##vectors(struct skip_block *t)                             \
    {                                                                                    \
        if (t->p + t->k == t->g->k)                                                      \
            skip_in_rows(vectors, true, t);                                              \
        else                                                                             \
            skip_in_rows(vectors, false, t);                                             \
    }
#define NAME_OF_SKIP(vectors) [vectors] = skip_in_rows_##vectors,
#define EACH_GROUP(X) X(4) X(5) X(6) X(7) X(8) X(9) X(10) X(11)
EACH_GROUP(SKIP_IN_ROWS)

static void skip_in_block(struct skip_block *t)
{
    static void (*const of_width[])(struct skip_block *) = {EACH_GROUP(NAME_OF_SKIP)};
    of_width[(t->g->n + VW - 1) / VW](t);
}

NEVER_INLINE void copy_and_skip(struct skip_block *t)
{
    _Alignas(64) float copy[ZEROS_B];
    pack(operand_at(t->g->b, t->p, 0), t->k, t->g->n, 0, 1, copy);
    t->b = (struct panels){copy, t->k, 0};
    skip_in_block(t);
}

static struct prefetch_rows rows_at(const float *first, size_t ld, size_t rows, size_t n)
{
    return (struct prefetch_rows){(const char *)first, ld * sizeof *first,
                                  n * sizeof *first, rows};
}

/* Returns the width of the tile that begins `left` columns before the end. */
static size_t group_columns(size_t left)
{
    return left <= MAX_GROUP * VW ? left : GROUP * VW;
}

/* Lets a block prefetch t->k terms of b from row p and column j on. */
static void set_next_b(struct skip_block *t, const struct gemm *g, struct panels packed,
                       size_t p, size_t j)
{
    enum { RUN = 256 }; /* floats of a packed b that one row prefetches */
    size_t k = smaller(t->k, g->k - p), n = group_columns(g->n - j);
    if (packed.first == NULL && !g->b.trans)
        t->next_b[t->n_next_b++] = rows_at(operand_at(g->b, p, j).v, g->b.ld, k, n);
    for (size_t end = j + n; packed.first != NULL && j + PANEL <= end; j += PANEL)
        t->next_b[t->n_next_b++] =
            rows_at(packed.first + j * packed.k + (packed.p + p) * PANEL, RUN,
                    (k * PANEL + RUN - 1) / RUN, RUN);
}

/* g has at most ZEROS_M rows and ZEROS_K terms, and its a is not transposed. `packed` holds
 * these terms, unless packed.first is NULL. */
NEVER_INLINE void skip_in_groups(const struct gemm *g, struct panels packed,
                                 struct prefetch_rows next_a)
{
    nonzeros bits[ZEROS_M];
    const size_t b_floats = smaller(ZEROS_B, gemm_l1_bytes() / sizeof(float) * 3 / 4);
    find_nonzeros(g->a.v, g->a.ld, g->m, g->k, bits);
    for (size_t j = 0, n; j < g->n; j += n) {
        n = group_columns(g->n - j);
        const struct gemm group = gemm_part(g, 0, g->m, j, n);
        size_t most = smaller(64, b_floats / round_up(n, VW) / 8 * 8);
        for (size_t p = 0, k = block_size(g->k, most, 8); p < g->k; p += k) {
            struct skip_block t = {.g = &group,
                                   .bits = (const uint8_t *)bits + p / 8,
                                   .p = p,
                                   .k = smaller(k, g->k - p),
                                   .next_a = &next_a};
            if (p + k < g->k)
                set_next_b(&t, g, packed, p + k, j);
            else if (j + n < g->n)
                set_next_b(&t, g, packed, 0, j + n);
            if (packed.first == NULL) {
                copy_and_skip(&t);
            } else {
                t.b =
                    (struct panels){packed.first + j * packed.k, packed.k, packed.p + p};
                skip_in_block(&t);
            }
        }
    }
}

/* ---- products ---- */

/* In the transposed a, `more` further rows of the product follow those of g. */
NEVER_INLINE void transpose_and_skip(const struct gemm *g, size_t more)
{
    enum { LD = TRANSPOSED_K + LINE }; /* spreads the rows over the sets of the cache */
    _Alignas(64) float a[ZEROS_M * LD];
    for (size_t p = 0, k = block_size(g->k, TRANSPOSED_K, 8); p < g->k; p += k) {
        struct gemm terms = gemm_terms(g, p, smaller(k, g->k - p));
        struct prefetch_rows next = {0};
        if (p + k < g->k)
            next = rows_at(g->a.v + (p + k) * g->a.ld, g->a.ld, smaller(k, g->k - p - k),
                           g->m);
        else if (more > 0)
            next = rows_at(g->a.v + g->m, g->a.ld, k, smaller(more, g->m));
        transpose(terms.k, g->m, terms.a.v, terms.a.ld, a, LD);
        terms.a = (struct gemm_operand){a, LD, false};
        skip_in_groups(&terms, (struct panels){g->packed, g->k, p}, next);
    }
}

static void skipping_product(const struct gemm *g)
{
    for (size_t i = 0, m = block_size(g->m, ZEROS_M, 16); i < g->m; i += m) {
        const struct gemm rows = gemm_part(g, i, smaller(m, g->m - i), 0, g->n);
        if (g->a.trans) {
            transpose_and_skip(&rows, g->m - i - rows.m);
            continue;
        }
        for (size_t p = 0, k = block_size(g->k, ZEROS_K, 48); p < g->k; p += k) {
            const struct gemm terms = gemm_terms(&rows, p, smaller(k, g->k - p));
            skip_in_groups(&terms, (struct panels){g->packed, g->k, p},
                           (struct prefetch_rows){0});
        }
    }
}

/* ---- the transposed product, c^T = b^T a^T ----
 * The input of a first layer has no zeros, but the gradient of its output has. Where both have
 * zeros, the operand with more of them, or with less to transpose, goes to the left. */

static bool can_swap(const struct gemm *g)
{
    return g->a.trans && !g->b.trans && g->packed == NULL && g->bias == NULL &&
           !g->relu && g->mask == NULL && (g->start == NULL || g->ld_start == g->ldc);
}

/* The result has no c and no start. */
static struct gemm swapped(const struct gemm *g)
{
    return (struct gemm){.m = g->n,
                         .n = g->m,
                         .k = g->k,
                         .a = {g->b.v, g->b.ld, true},
                         .b = {g->a.v, g->a.ld, false}};
}

/* Returns the size of the next block of a dimension that ends in tiles of whole groups. */
static size_t next_columns(size_t left)
{
    enum { MOST = SWAPPED_N / (GROUP * VW) * (GROUP * VW) };
    if (left <= SWAPPED_N) return left;
    return left < MOST + GROUP * VW ? MOST - GROUP * VW : MOST;
}

/* Writes c^T = from[g->n, g->m] to g's c, which is seldom in the cache. It fills eight rows at a time,
 * because more may not fit in their sets of the cache. */
static void transpose_out(const float *from, size_t ld, const struct gemm *g)
{
    for (size_t i = 0; i < g->m; i += 8) {
        const size_t m = smaller(8, g->m - i);
        struct prefetch_rows rows = rows_at(g->c + i * g->ldc, g->ldc, m, g->n);
        prefetch_some(&rows, m);
        transpose(g->n, m, from + i, ld, g->c + i * g->ldc, g->ldc);
    }
}

NEVER_INLINE void swap_and_skip(const struct gemm *g)
{
    enum { LD = SWAPPED_N + LINE };
    _Alignas(64) float c[ZEROS_M * LD];
    for (size_t j = 0, n = block_size(g->n, ZEROS_M, 16); j < g->n; j += n)
        for (size_t i = 0, m; i < g->m; i += m) {
            m = next_columns(g->m - i);
            const struct gemm part = gemm_part(g, i, m, j, smaller(n, g->n - j));
            struct gemm t = swapped(&part);
            t.c = c;
            t.ldc = t.ld_start = LD;
            if (part.start != NULL) {
                transpose(part.m, part.n, part.start, part.ld_start, c, LD);
                t.start = c;
            }
            transpose_and_skip(&t, g->n - j - part.n);
            transpose_out(c, LD, &part);
        }
}

/* The cost of one term of a skipping product whose a is transposed, in multiply-adds of floats. */
static size_t cost_of_term(const struct gemm *g)
{
    enum { TRANSPOSING = 8, COPYING = 3 }; /* one float */
    size_t blocks = (g->m + ZEROS_M - 1) / ZEROS_M;
    return g->m * g->n * percent_of_a(g) / 100 + TRANSPOSING * g->m +
           COPYING * blocks * g->n;
}

static bool swapping_pays(const struct gemm *g)
{
    if (!can_swap(g) || g->m < GROUP * VW || g->k < 128) return false;
    const struct gemm t = swapped(g);
    return skipping_pays(&t) && (!skipping_pays(g) || cost_of_term(&t) < cost_of_term(g));
}
