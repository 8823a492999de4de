/* The body of mix_backward(). A dot product has eight running sums, which is too few for the widest
 * vectors. So a vector holds eight columns of each of ROWS rows. The including file defines:
 *
 *   ROWS, lanes                 1 or 2, and such a vector
 *   LOAD_ROWS(p, next)          eight floats at p, and for a second row at p + next
 *   STORE_ROWS(p, next, v)
 *   SPREAD_ROWS(p, next)        eight copies of p[0], and for a second row of p[next]
 *   WHERE_NONZERO(test, v)      v, but +0 where test is zero
 *   PICK(a, b, eight indices)   TRANSPOSE_PICK() within each row */

enum { USES = 4 };  /* that go through together, so that f is loaded once for them */
enum { AHEAD = 4 }; /* rows between a prefetch and its use */

#define EACH_USE(j, n) _Pragma("GCC unroll 4") for (size_t j = 0; j < (n); j++)

/* Row r, and with ROWS 2 also row r + next. An odd last row has next 0, and is computed twice. */
struct row_pair {
    size_t r, next;
};

/* Stores the sum of the eight lanes of each q[j], ((0 + 4) + (2 + 6)) + ((1 + 5) + (3 + 7)). */
ALWAYS_INLINE void store_dots(const size_t n, const lanes q[USES],
                              const struct mix_use *use, struct row_pair at)
{
    lanes a = PICK(q[0], q[2], 0, 1, 2, 3, 8, 9, 10, 11) +
              PICK(q[0], q[2], 4, 5, 6, 7, 12, 13, 14, 15);
    lanes b = PICK(q[1], q[3], 0, 1, 2, 3, 8, 9, 10, 11) +
              PICK(q[1], q[3], 4, 5, 6, 7, 12, 13, 14, 15);
    lanes c =
        PICK(a, b, 0, 1, 8, 9, 4, 5, 12, 13) + PICK(a, b, 2, 3, 10, 11, 6, 7, 14, 15);
    c += PICK(c, c, 1, 0, 3, 2, 5, 4, 7, 6);
    volatile lanes sums = c; /* a load is cheaper than extracting a lane */
    EACH_USE(j, n)
    {
        float *to = use[j].q + at.r * use[j].ld;
        to[0] = sums[2 * j];
        if (ROWS > 1) to[at.next * use[j].ld] = sums[8 * (ROWS - 1) + 2 * j];
    }
}

/* n uses of an expert. The first to write its gradient prefetches, and the last derives the relu. */
ALWAYS_INLINE void backward_uses(const size_t n, const bool is_first, const bool derives,
                                 const struct mix_expert *e, const struct mix_use *use,
                                 struct row_pair at)
{
    const size_t width = e->width, ld = e->ld, next = at.next * ld,
                 next_d = at.next * width;
    const float *f = e->f + at.r * ld, *d[USES];
    float *df = e->df + at.r * ld;
    const float scale = e->relu_scale;
    /* A line lasts for two steps, so two later rows take turns. */
    size_t later = AHEAD * ld;
    const size_t turn = later ^ (later + (ROWS - 1) * ld);
    lanes g[USES], q[USES] = {{0}};
    EACH_USE(j, n)
    {
        d[j] = use[j].d + at.r * width;
        g[j] =
            use[j].factor * SPREAD_ROWS(use[j].g + at.r * use[j].ld, at.next * use[j].ld);
    }
    for (size_t c = 0; c < width; c += 8) {
        const lanes fc = LOAD_ROWS(f + c, next);
        lanes sum = {0};
        if (is_first) {
            PREFETCH(f + c + later);
            PREFETCH(df + c + later);
            later ^= turn;
        } else {
            sum = LOAD_ROWS(df + c, next);
        }
        EACH_USE(j, n)
        {
            const lanes dc = LOAD_ROWS(d[j] + c, next_d);
            q[j] = q[j] + dc * fc;
            sum = sum + dc * g[j];
        }
        if (derives) sum = WHERE_NONZERO(fc, sum * scale);
        STORE_ROWS(df + c, next, sum);
    }
    store_dots(n, q, use, at);
}

ALWAYS_INLINE void backward_last_uses(const bool is_first, const bool derives,
                                      const struct mix_expert *e, size_t first,
                                      struct row_pair at)
{
    const size_t n = e->n_uses - first;
    if (n == 1)
        backward_uses(1, is_first, derives, e, e->uses + first, at);
    else if (n == 2)
        backward_uses(2, is_first, derives, e, e->uses + first, at);
    else if (n == 3)
        backward_uses(3, is_first, derives, e, e->uses + first, at);
    else
        backward_uses(USES, is_first, derives, e, e->uses + first, at);
}

ALWAYS_INLINE void backward_expert(const bool derives, const struct mix_expert *e,
                                   struct row_pair at)
{
    size_t j = 0;
    if (!e->add && e->n_uses <= USES) {
        backward_last_uses(true, derives, e, 0, at);
        return;
    }
    if (!e->add) {
        backward_uses(USES, true, false, e, e->uses, at);
        j = USES;
    }
    for (; j + USES < e->n_uses; j += USES)
        backward_uses(USES, false, false, e, e->uses + j, at);
    backward_last_uses(false, derives, e, j, at);
}

/* Experts often lie side by side, so this order reads their buffer from its beginning to its end. */
ALWAYS_INLINE void backward_experts(struct range rows, size_t n,
                                    const struct mix_expert *experts)
{
    for (size_t r = rows.first; r < rows.end; r += ROWS) {
        const struct row_pair at = {r, ROWS > 1 && r + 1 < rows.end};
        for (const struct mix_expert *e = experts; e < experts + n; e++)
            if (e->relu_scale != 0)
                backward_expert(true, e, at);
            else
                backward_expert(false, e, at);
    }
}
