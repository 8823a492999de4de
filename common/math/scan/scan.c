/* How an upper bound of a score follows from the int8 vectors X and Q.
 * With an item x = centre + scale * (X + e) and a query q = step * (Q + f), where the rounding errors
 * |e_j| and |f_j| are at most 1/2,
 *
 *   <q, x> = <q, centre> + scale * (step * <Q, X> + <q, e> + step * <f, X>)
 *
 * The last two terms are at most |q|_1 / 2 + step * |f|_2 * max |X|_2, which is the
 * slack. A margin covers the rounding of floats, in the bound and in the score. */
#include "common/math/scan/scan.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "common/base/bfloat16.h"
#include "common/base/containers/array.h"
#include "common/base/smaller.h"
#include "common/math/scan/scan_kernel.h"
#include "common/math/vec.h"

enum {
    MAX_CODE = 127,
    TILE_BLOCKS = 16, /* blocks of items that are tested between two updates of the k-th best score */
    TILE = TILE_BLOCKS * SCAN_BLOCK,
    HEAD_BLOCKS = 2048, /* the leading blocks of items that scan_head() scores in the order of their score bounds */
    HEAD_SAMPLE = 1024, /* guess_floor() samples roughly so many of the score bounds */
    MOST_STRIDE = HEAD_BLOCKS * SCAN_BLOCK / HEAD_SAMPLE
};

struct scan_index {
    struct scan_items items;
    size_t n_groups, n_blocks;
    const int8_t *shared; /* the first n_shared blocks of int8 vectors, which another index owns */
    size_t n_shared;
    int8_t *blocks;              /* the int8 vectors of the items after those in `shared`; owned */
    float *centre;               /* [dim] subtracted from each vector before it is rounded to int8 */
    _Atomic float longest_codes; /* the largest Euclidean length of an item's int8 codes */
    /* The largest magnitudes of an element of an item's vector minus `centre`, of an element of `centre`, and of a
     * bias. */
    _Atomic float farthest, most_centre, most_bias;
    const struct scan_kernel *kernel;
};

static size_t block_bytes(size_t n_groups)
{
    return (n_groups + 1) * SCAN_LINE;
}

/* ---- kernels ---- */

static bool is_always_supported(void)
{
    return true;
}

static void run_plain(const struct scan_test *t, const int8_t *line, size_t n_blocks, float *bounds, uint16_t *passed)
{
    for (size_t b = 0; b < n_blocks; b++, line += SCAN_LINE) {
        int32_t dot[SCAN_BLOCK] = {0};
        uint32_t floats[SCAN_BLOCK], mask = 0;
        for (size_t g = 0; g < t->n_groups; g++, line += SCAN_LINE)
            for (size_t i = 0; i < SCAN_BLOCK; i++)
                for (size_t j = 0; j < SCAN_GROUP; j++)
                    dot[i] += line[i * SCAN_GROUP + j] * t->codes[g * SCAN_GROUP + j];
        memcpy(floats, line, sizeof floats);
        for (size_t i = 0; i < SCAN_BLOCK; i++) {
            float bound =
                bfloat16_value(floats[i]) * ((float)dot[i] * t->step + t->slack) + bfloat16_value(floats[i] << 16);
            bounds[b * SCAN_BLOCK + i] = bound;
            mask |= (uint32_t) !(bound <= t->floor) << i;
        }
        passed[b] = (uint16_t)mask;
    }
}

#if defined(__x86_64__)
static bool has_vnni(void)
{
    return __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512vnni");
}

static bool has_avx2(void)
{
    return __builtin_cpu_supports("avx2") && __builtin_cpu_supports("fma");
}
#endif

const struct scan_kernel scan_kernels[] = {
#if defined(__x86_64__)
    {has_vnni, scan_run_vnni},
    {has_avx2, scan_run_avx2},
#elif defined(__aarch64__)
    {is_always_supported, scan_run_neon},
#endif
    {is_always_supported, run_plain},
    {0}};

/* ---- the index ---- */

static float larger(float a, float b)
{
    return a > b ? a : b;
}

/* The bits of the lowest bfloat16 that is not below x, in the upper half. */
static uint32_t round_up(float x)
{
    uint32_t bits;
    memcpy(&bits, &x, sizeof bits);
    return (x > 0 ? bits + 0xffffu : bits) & 0xffff0000u;
}

/* Rounds x to an int8 code. x is at most MAX_CODE in size, apart from rounding. */
ALWAYS_INLINE int8_t nearest_code(float x)
{
    return (int8_t)(x + copysignf(0.5f, x));
}

static bool is_usable(const struct scan_items *items, size_t i)
{
    return vec_is_moderate(items->dim, scan_vector(items, i)) && vec_is_moderate(1, items->biases + i);
}

/* Chooses the vector that is subtracted from each item's before rounding to int8. Any choice gives exact results,
 * and one near the mean makes the score bounds tight. */
static void find_centre(struct scan_index *x, const struct scan_items *items)
{
    enum { SAMPLE = 4096 };
    size_t dim = items->dim, n = 0;
    for (size_t i = 0; i < items->n; i += items->n / SAMPLE + 1) {
        if (!is_usable(items, i)) continue;
        vec_add(dim, scan_vector(items, i), x->centre);
        n++;
    }
    if (n) vec_scale(dim, 1 / (float)n, x->centre);
    for (size_t j = 0; j < dim; j++) x->most_centre = larger(x->most_centre, fabsf(x->centre[j]));
}

static void raise_to(_Atomic float *most, float x)
{
    float known = atomic_load_explicit(most, memory_order_relaxed);
    while (x > known && !atomic_compare_exchange_weak(most, &known, x)) continue;
}

/* Returns the largest |v[j] - centre[j]|. Magnitudes are ordered like their bits, and a maximum of integers becomes
 * vector code. */
ALWAYS_INLINE float farthest_from(const float *centre, const float *v, size_t dim)
{
    int32_t most = 0, bits;
    float distance;
    for (size_t j = 0; j < dim; j++) {
        distance = fabsf(v[j] - centre[j]);
        memcpy(&bits, &distance, sizeof bits);
        most = bits > most ? bits : most;
    }
    memcpy(&distance, &most, sizeof distance);
    return distance;
}

/* Quantises an item's vector to int8, and writes it into its block of items from `to` on: SCAN_GROUP codes at a
 * time, SCAN_LINE bytes apart. Returns the item's scale and bias, as two bfloat16 in one word. */
VECTOR_CLONES static uint32_t encode(struct scan_index *x, const float *v, float bias, int8_t *to)
{
    enum { PIECE = 64 * SCAN_GROUP };
    const size_t dim = x->items.dim;
    const float *centre = x->centre, farthest = farthest_from(centre, v, dim);
    const uint32_t scale = round_up(larger(farthest / MAX_CODE, FLT_MIN));
    const float inverse = 1 / bfloat16_value(scale);
    int32_t squares = 0;
    for (size_t first = 0; first < dim; first += PIECE) {
        const size_t n = smaller(dim - first, PIECE);
        int8_t codes[PIECE] = {0};
        for (size_t j = 0; j < n; j++) {
            codes[j] = nearest_code((v[first + j] - centre[first + j]) * inverse);
            squares += codes[j] * codes[j];
        }
        for (size_t j = 0; j < n; j += SCAN_GROUP, to += SCAN_LINE) memcpy(to, codes + j, SCAN_GROUP);
    }
    raise_to(&x->longest_codes, sqrtf((float)squares));
    raise_to(&x->farthest, farthest);
    raise_to(&x->most_bias, fabsf(bias));
    return scale | round_up(bias) >> 16;
}

void scan_index_put(struct scan_index *index, size_t item, const float *vector)
{
    const struct scan_items *items = &index->items;
    int8_t *to = index->blocks + (item / SCAN_BLOCK - index->n_shared) * block_bytes(index->n_groups) +
                 item % SCAN_BLOCK * SCAN_GROUP;
    uint32_t floats = round_up(-INFINITY) >> 16;
    if (vector && vec_is_moderate(items->dim, vector) && vec_is_moderate(1, items->biases + item))
        floats = encode(index, vector, items->biases[item], to);
    else
        for (size_t g = 0; g < index->n_groups; g++) memset(to + g * SCAN_LINE, 0, SCAN_GROUP);
    memcpy(to + index->n_groups * SCAN_LINE, &floats, sizeof floats);
}

static enum status allocate(const struct scan_items *items, struct scan_index **out, struct error *err)
{
    assert(items->n <= UINT32_MAX && items->dim >= 1 && items->dim <= SCAN_MAX_DIM);
    struct scan_index *x = *out = mem_zeroed(1, sizeof *x);
    if (!x) return mem_error(err, "the index of items", sizeof *x);
    x->items = *items;
    x->n_groups = (items->dim + SCAN_GROUP - 1) / SCAN_GROUP;
    x->n_blocks = (items->n + SCAN_BLOCK - 1) / SCAN_BLOCK;
    for (const struct scan_kernel *k = scan_kernels; !x->kernel; k++)
        if (k->is_supported()) x->kernel = k;
    x->n_shared = items->n_shared / SCAN_BLOCK;
    size_t bytes = (x->n_blocks - x->n_shared) * block_bytes(x->n_groups) + SCAN_AHEAD;
    x->blocks = mem_huge(bytes, 1);
    x->centre = mem_zeroed(items->dim, sizeof *x->centre);
    if (x->blocks && x->centre) return ST_OK;
    scan_index_destroy(x);
    *out = NULL;
    return mem_error(err, "the index of items", bytes);
}

static void share_base(struct scan_index *x, const struct scan_index *base)
{
    assert(x->items.dim == base->items.dim && x->items.n_shared <= base->items.n && !base->shared);
    memcpy(x->centre, base->centre, x->items.dim * sizeof *x->centre);
    x->shared = base->blocks;
    x->longest_codes = base->longest_codes;
    x->farthest = base->farthest;
    x->most_centre = base->most_centre;
    x->most_bias = base->most_bias;
}

enum status scan_index_begin(const struct scan_index *base, const struct scan_items *sample,
                             const struct scan_items *items, struct scan_index **out, struct error *err)
{
    assert(base || !items->n_shared);
    TRY(allocate(items, out, err));
    if (base)
        share_base(*out, base);
    else
        find_centre(*out, sample);
    for (size_t i = items->n; i % SCAN_BLOCK; i++) scan_index_put(*out, i, NULL);
    return ST_OK;
}

size_t scan_index_first_own(const struct scan_index *index)
{
    return index->n_shared * SCAN_BLOCK;
}

enum status scan_index_extend(const struct scan_index *base, const struct scan_items *items, struct scan_index **out,
                              struct error *err)
{
    TRY(scan_index_begin(base, items, items, out, err));
    for (size_t i = scan_index_first_own(*out); i < items->n; i++) scan_index_put(*out, i, scan_vector(items, i));
    return ST_OK;
}

enum status scan_index_create(const struct scan_items *items, struct scan_index **out, struct error *err)
{
    return scan_index_extend(NULL, items, out, err);
}

void scan_index_destroy(struct scan_index *index)
{
    if (!index) return;
    mem_free(index->blocks);
    mem_free(index->centre);
    mem_free(index);
}

/* ---- the best hits ----
 *
 * These loops have no branch on a score, because a heap would spend most of a short scan on
 * mispredicted branches. Only equal scores, which are rare, need comparisons. */

/* A number that rises as the score falls. 0 and -0 have the same. */
static uint32_t falling_key(float score)
{
    uint32_t bits;
    score += 0.0f;
    memcpy(&bits, &score, sizeof bits);
    return bits >> 31 ? bits : ~bits & 0x7fffffffu;
}

/* One pass of a radix sort, which keeps the order of hits with the same byte. */
static void sort_by_byte(const struct scan_hit *from, size_t n, unsigned shift, struct scan_hit *to)
{
    size_t next[257] = {0};
    for (size_t i = 0; i < n; i++) next[1 + (falling_key(from[i].score) >> shift & 255)]++;
    for (size_t byte = 1; byte < 256; byte++) next[byte] += next[byte - 1];
    for (size_t i = 0; i < n; i++) to[next[falling_key(from[i].score) >> shift & 255]++] = from[i];
}

static int best_first(const void *a, const void *b)
{
    const struct scan_hit *x = a, *y = b;
    if (x->score != y->score) return x->score > y->score ? -1 : 1;
    return (x->item > y->item) - (x->item < y->item);
}

static void sort_best_first(struct scan_work *w)
{
    for (unsigned shift = 0; shift < 32; shift += 16) {
        sort_by_byte(w->hits, w->n_hits, shift, w->spare);
        sort_by_byte(w->spare, w->n_hits, shift + 8, w->hits);
    }
    bool is_sorted = true;
    for (size_t i = 1; i < w->n_hits; i++) is_sorted &= best_first(&w->hits[i - 1], &w->hits[i]) < 0;
    if (!is_sorted) qsort(w->hits, w->n_hits, sizeof *w->hits, best_first);
}

ALWAYS_INLINE uint32_t count_below(const uint32_t *keys, size_t n, uint32_t limit)
{
    uint32_t count = 0;
    for (size_t i = 0; i < n; i++) count += keys[i] < limit;
    return count;
}

/* Finds the k-th smallest of keys[n] bit by bit, and returns its index. The array has room for a block of padding
 * after the keys. */
VECTOR_CLONES static size_t find_kth(uint32_t *keys, size_t n, size_t k)
{
    assert(k > 0 && k <= n);
    const size_t padded = (n + SCAN_BLOCK - 1) / SCAN_BLOCK * SCAN_BLOCK;
    uint32_t kth = 0;
    size_t place = 0;
    for (size_t i = n; i < padded; i++) keys[i] = UINT32_MAX;
    for (unsigned bit = 32; bit-- > 0;) kth |= (uint32_t)(count_below(keys, padded, kth | 1u << bit) < k) << bit;
    while (keys[place] != kth) place++;
    return place;
}

/* Keeps the best k hits, and returns the worst of them. */
static struct scan_hit keep_best(struct scan_work *w, size_t k)
{
    const size_t n = w->n_hits;
    struct scan_hit *hits = w->hits;
    for (size_t i = 0; i < n; i++) w->keys[i] = falling_key(hits[i].score);
    const struct scan_hit kth = hits[find_kth(w->keys, n, k)];
    size_t n_kept = 0, n_equal = 0;
    for (size_t i = 0; i < n; i++) {
        const struct scan_hit hit = hits[n_kept] = hits[i];
        n_kept += hit.score >= kth.score;
        n_equal += hit.score == kth.score;
    }
    w->n_hits = k;
    if (n_equal == 1) return kth;
    qsort(hits, n_kept, sizeof *hits, best_first);
    return hits[k - 1];
}

/* ---- a scan ---- */

struct scanning {
    const struct scan_index *index;
    const struct scan_query *query;
    struct scan_work *work;
    size_t k;
    struct scan_test test;
    const struct scan_kernel *kernel;
    struct scan_hit to_beat; /* a lower bound on the k-th best hit so far; its score begins at -INFINITY */
    double offset; /* added to the int8 kernel's result for an item, it gives an upper bound of the item's score */
    /* The items that may be among the best by their int8 score bounds, and await their exact score in f32. They are
     * scored only after the next blocks are tested, which gives the prefetch of their vectors time to finish. */
    uint32_t waiting[TILE];
    size_t n_waiting;
    enum status status; /* the result of query->dots */
    struct error *err;
};

static void encode_query(struct scanning *s, int8_t *codes)
{
    const struct scan_index *x = s->index;
    const float *q = s->query->vector;
    double length = 0, at_centre = 0, squares = 0;
    float most = 0;
    for (size_t j = 0; j < x->items.dim; j++) most = larger(most, fabsf(q[j]));
    s->test = (struct scan_test){
        .codes = codes, .n_groups = x->n_groups, .step = larger(most / MAX_CODE, FLT_MIN), .floor = -INFINITY};
    memset(codes, 0, x->n_groups * SCAN_GROUP);
    for (size_t j = 0; j < x->items.dim; j++) {
        s->test.sum += codes[j] = nearest_code(q[j] / s->test.step);
        double rest = (double)q[j] - (double)s->test.step * codes[j];
        squares += rest * rest;
        length += fabs((double)q[j]);
        at_centre += (double)q[j] * (double)x->centre[j];
    }
    double rounding = (double)(x->items.dim + 16) * (double)FLT_EPSILON;
    s->test.slack = (float)(length / 2 + sqrt(squares) * (double)x->longest_codes);
    s->offset = at_centre + (double)FLT_MIN +
                rounding * (length * (double)(x->farthest + x->most_centre) + (double)x->most_bias);
}

/* Returns how many hits may be collected before all but the best k are dropped. */
static size_t most_hits(size_t k)
{
    return k + k / 2;
}

/* Drops all but the best k hits, and raises the threshold that an item's upper score bound must exceed for the item
 * to be scored exactly. The threshold is put just below the k-th best score, because an item with an equal score may
 * still win the tie by its lower index. */
static void raise_floor(struct scanning *s)
{
    s->to_beat = keep_best(s->work, s->k);
    s->test.floor = nextafterf((float)((double)s->to_beat.score - s->offset), -INFINITY);
}

void scan_dots(const struct scan_items *items, const float *query, const uint32_t *which, size_t n, float *out)
{
    for (size_t first = 0, end; first < n; first = end) {
        const bool is_shared = which[first] < items->n_shared;
        end = items->n_shared ? first + 1 : n;
        while (end < n && (which[end] < items->n_shared) == is_shared) end++;
        vec_dots(items->dim, query, is_shared ? items->shared : items->vectors, which + first, end - first,
                 out + first);
    }
}

/* Computes upper bounds of the scores in n blocks of items, and marks in `passed` the items that may be among the
 * best. */
static void test_blocks(struct scanning *s, size_t first, size_t n, uint16_t *passed)
{
    const struct scan_index *x = s->index;
    const size_t bytes = block_bytes(x->n_groups);
    const size_t shared = first < x->n_shared ? smaller(x->n_shared - first, n) : 0;
    if (shared) s->kernel->run(&s->test, x->shared + first * bytes, shared, s->work->bounds, passed);
    if (shared < n)
        s->kernel->run(&s->test, x->blocks + (first + shared - x->n_shared) * bytes, n - shared,
                       s->work->bounds + shared * SCAN_BLOCK, passed + shared);
}

static void score_waiting(struct scanning *s)
{
    const struct scan_items *items = &s->index->items;
    struct scan_work *w = s->work;
    const struct scan_query *q = s->query;
    float dots[TILE];
    if (!s->n_waiting) return;
    assert(w->n_hits + s->n_waiting <= w->max_hits);
    if (items->vectors)
        scan_dots(items, q->vector, s->waiting, s->n_waiting, dots);
    else if (s->status == ST_OK)
        s->status = q->dots(q->source, q->vector, s->waiting, s->n_waiting, dots, s->err);
    if (s->status != ST_OK) s->n_waiting = 0;
    for (size_t i = 0; i < s->n_waiting; i++) {
        const struct scan_hit hit = {dots[i] + items->biases[s->waiting[i]], s->waiting[i]};
        w->hits[w->n_hits] = hit;
        w->n_hits += best_first(&hit, &s->to_beat) < 0;
    }
    w->n_rescored += s->n_waiting;
    s->n_waiting = 0;
    if (w->n_hits > most_hits(s->k)) raise_floor(s);
}

static void note_passed(struct scanning *s, size_t block, unsigned passed)
{
    const struct scan_items *items = &s->index->items;
    for (; passed; passed &= passed - 1) {
        uint32_t item = (uint32_t)(block * SCAN_BLOCK) + (uint32_t)__builtin_ctz(passed);
        if (s->query->accepts && !s->query->accepts(s->query->arg, item)) continue;
        s->waiting[s->n_waiting++] = item;
        PREFETCH(items->biases + item);
        if (!items->vectors) continue;
        const float *vector = scan_vector(items, item);
        for (size_t j = 0; j < items->dim; j += SCAN_LINE / sizeof(float)) PREFETCH(vector + j);
    }
}

/* Estimates, from a sample, a value that about `wanted` of the n score bounds in w->bounds exceed. */
static float guess_floor(struct scan_work *w, size_t n, size_t wanted)
{
    enum { SAMPLED_ABOVE = 16 }; /* limits the stride, so that about so many sampled bounds lie above the result */
    const size_t stride = smaller(n / HEAD_SAMPLE, MOST_STRIDE) + wanted / SAMPLED_ABOVE + 1;
    const size_t n_keys = n / stride, rank = wanted / stride + 2;
    if (rank > n_keys) return -INFINITY;
    for (size_t i = 0; i < n_keys; i++) w->keys[i] = falling_key(w->bounds[i * stride]);
    return w->bounds[find_kth(w->keys, n_keys, rank) * stride];
}

/* Sets bit i of passed[b] if the score bound of item i in block b is above `lower` and at most `upper`. */
VECTOR_CLONES static void test_bounds(const float *bounds, size_t n_blocks, float lower, float upper, uint16_t *passed)
{
    for (size_t b = 0; b < n_blocks; b++, bounds += SCAN_BLOCK) {
        uint32_t mask = 0;
#pragma GCC unroll 1
        for (uint32_t i = 0; i < SCAN_BLOCK; i++) mask |= (uint32_t)((bounds[i] > lower) & (bounds[i] <= upper)) << i;
        passed[b] = (uint16_t)mask;
    }
}

/* Scans the first blocks of items, which in a small catalogue are all. It computes an upper bound of each item's
 * score, and then scores the items exactly, in bands from the highest bounds down, until no remaining item can be
 * among the best k. In catalogue order, the k-th best score would rise only slowly, and about k log(n / k) items
 * would need an exact score.
 *
 * If the f32 vectors are not in memory, exact scores are costly, so all blocks are scanned in this way. */
static void scan_head(struct scanning *s, size_t n_blocks)
{
    struct scan_work *w = s->work;
    uint16_t *passed = w->passed;
    float upper = INFINITY;
    test_blocks(s, 0, n_blocks, passed);
    for (size_t wanted = most_hits(s->k); upper > s->test.floor && s->status == ST_OK; wanted *= 2) {
        float lower = s->test.floor;
        if (isinf(lower)) lower = guess_floor(w, n_blocks * SCAN_BLOCK, wanted);
        if (lower >= upper) continue;
        test_bounds(w->bounds, n_blocks, lower, upper, passed);
        for (size_t b = 0; b < n_blocks; b++) {
            if (!passed[b]) continue;
            note_passed(s, b, passed[b]);
            if (s->n_waiting > TILE - SCAN_BLOCK) score_waiting(s);
        }
        score_waiting(s);
        if (w->n_hits >= s->k) raise_floor(s);
        upper = lower;
    }
}

static void scan_rest(struct scanning *s, size_t first)
{
    const struct scan_index *x = s->index;
    for (; first < x->n_blocks; first += TILE_BLOCKS) {
        uint16_t passed[TILE_BLOCKS];
        size_t n = smaller(x->n_blocks - first, TILE_BLOCKS);
        test_blocks(s, first, n, passed);
        score_waiting(s);
        for (size_t b = 0; b < n; b++)
            if (passed[b]) note_passed(s, first + b, passed[b]);
    }
    score_waiting(s);
}

enum status scan_best(const struct scan_index *index, const struct scan_query *query, struct scan_work *w,
                      struct error *err)
{
    struct scanning s = {index,
                         query,
                         w,
                         .k = smaller(query->k, index->items.n),
                         .kernel = query->kernel ? query->kernel : index->kernel,
                         .to_beat.score = -INFINITY,
                         .err = err};
    w->n_hits = w->n_rescored = 0;
    if (!s.k || !vec_is_moderate(index->items.dim, query->vector)) return ST_OK;
    const size_t room = most_hits(s.k) + TILE;
    const size_t n_head = smaller(index->n_blocks, index->items.vectors ? HEAD_BLOCKS : SIZE_MAX);
    const size_t n_sampled = HEAD_SAMPLE + n_head * SCAN_BLOCK / MOST_STRIDE;
    TRY(ARRAY_NEED(w->passed, w->max_passed, n_head, "the best items", err));
    TRY(ARRAY_NEED(w->hits, w->max_hits, room, "the best items", err));
    TRY(ARRAY_NEED(w->keys, w->max_keys, room + n_sampled, "the best items", err));
    TRY(ARRAY_NEED(w->spare, w->max_spare, s.k, "the best items", err));
    TRY(ARRAY_NEED(w->bounds, w->max_bounds, n_head * SCAN_BLOCK, "the best items", err));
    TRY(ARRAY_NEED(w->codes, w->max_codes, index->n_groups * SCAN_GROUP, "a query", err));
    encode_query(&s, w->codes);
    scan_head(&s, n_head);
    scan_rest(&s, n_head);
    if (w->n_hits > s.k) keep_best(w, s.k);
    sort_best_first(w);
    return s.status;
}

/* ---- all items ---- */

enum status scan_all(const struct scan_index *index, const float *vector, struct scan_work *w, struct error *err)
{
    const struct scan_items *items = &index->items;
    w->n_hits = w->n_rescored = 0;
    if (!items->n || !vec_is_moderate(items->dim, vector)) return ST_OK;
    TRY(ARRAY_NEED(w->hits, w->max_hits, items->n, "the order of all items", err));
    TRY(ARRAY_NEED(w->spare, w->max_spare, items->n, "the order of all items", err));
    for (uint32_t i = 0; i < items->n; i++) {
        if (!is_usable(items, i)) continue;
        float dot = vec_dot(items->dim, vector, scan_vector(items, i));
        w->hits[w->n_hits++] = (struct scan_hit){dot + items->biases[i], i};
    }
    w->n_rescored = w->n_hits;
    sort_best_first(w);
    return ST_OK;
}

void scan_work_close(struct scan_work *w)
{
    mem_free(w->bounds);
    mem_free(w->passed);
    mem_free(w->keys);
    mem_free(w->spare);
    mem_free(w->hits);
    mem_free(w->codes);
    *w = (struct scan_work){0};
}
