/* A hash table finds the first cell of each key, and a counting sort orders those cells. */
#include "data/prepared/read/distinct.h"

#include <string.h>

#include "common/base/partition.h"

enum {
    BUCKET_BITS = 10,
    CROWDED = 32,       /* keys in one bin that are too many for an insertion sort */
    DIGIT_BITS = 8,     /* of the radix sort that such a bin gets instead */
    SMALL_TABLE = 16384 /* slots that stay in the nearest caches */
};
_Static_assert(N_BUCKETS == 1 << BUCKET_BITS, "a prefix begins with the bucket");

struct ranked {
    uint64_t key;
    uint32_t prefix; /* the bucket, then the first bits in which the keys differ */
    uint32_t cell;   /* the first with this key */
};

/* The exponent of the first power of two that is at least n and at least 2. */
static unsigned bits_for(size_t n)
{
    return n <= 2 ? 1 : 64 - (unsigned)__builtin_clzll(n - 1);
}

/* A collision costs a mispredicted branch, so a small table is kept emptier. */
static unsigned slot_bits(size_t n)
{
    return bits_for(4 * n <= SMALL_TABLE ? 4 * n : 2 * n);
}

bool distinct_reserve(struct distinct *d, size_t n)
{
    if (n < d->capacity) return true;
    distinct_close(d);
    if (n >= UINT32_MAX) return false;
    size_t capacity = n + n / 2 + 1, n_slots = (size_t)1 << slot_bits(capacity);
    ARENA_WITH(mem_array, &d->arena, d->cells, capacity);
    ARENA_WITH(mem_array, &d->arena, d->index, capacity);
    ARENA_WITH(mem_array, &d->arena, d->nth, capacity);
    ARENA_WITH(mem_array, &d->arena, d->slots, n_slots);
    ARENA_WITH(mem_array, &d->arena, d->counts, capacity);
    ARENA_WITH(mem_array, &d->arena, d->firsts, capacity);
    ARENA_WITH(mem_array, &d->arena, d->unsorted, capacity);
    ARENA_WITH(mem_array, &d->arena, d->sorted, capacity);
    if (d->arena.failed_bytes) return false;
    d->capacity = capacity;
    return true;
}

void distinct_close(struct distinct *d)
{
    arena_close(&d->arena);
    *d = (struct distinct){0};
}

/* ---- finding ---- */

/* Sets index[i] to the first cell with the key of cell i, lists those cells in firsts[], and
 * counts each key at its first cell. An empty slot leads to cell i itself. So whether a key is
 * new, which no processor can predict, decides no branch. */
static size_t find_firsts(struct distinct *d, size_t n)
{
    const unsigned bits = slot_bits(n);
    const size_t mask = ((size_t)1 << bits) - 1;
    const uint64_t *restrict cells = d->cells;
    uint32_t *restrict slots = d->slots, *restrict counts = d->counts;
    uint32_t *restrict index = d->index, *restrict nth = d->nth;
    uint32_t *restrict firsts = d->firsts;
    size_t n_distinct = 0;
    memset(slots, 0xff, (mask + 1) * sizeof *slots);
    memset(counts, 0, n * sizeof *counts);
    for (uint32_t i = 0; i < n; i++) {
        uint64_t key = cells[i];
        size_t at = (key ^ key >> 29) * UINT64_C(0x9e3779b97f4a7c15) >> (64 - bits);
        uint32_t first = slots[at] < i ? slots[at] : i;
        while (UNLIKELY(cells[first] != key)) {
            at = (at + 1) & mask;
            first = slots[at] < i ? slots[at] : i;
        }
        slots[at] = index[i] = first;
        nth[i] = counts[first]++;
        firsts[n_distinct] = i;
        n_distinct += first == i;
    }
    return n_distinct;
}

/* ---- sorting ---- */

/* Turns counts into the index at which each bin begins. Returns the largest count. */
static uint32_t start_bins(uint32_t *bins, size_t n_bins)
{
    uint32_t next = 0, most = 0;
    for (size_t b = 0; b < n_bins; b++) {
        uint32_t count = bins[b];
        most = count > most ? count : most;
        bins[b] = next;
        next += count;
    }
    return most;
}

/* A radix sort by key alone, for keys that are not hashes. */
static void sort_by_key(struct ranked *r, struct ranked *spare, size_t n)
{
    enum { DIGITS = 1 << DIGIT_BITS };
    uint64_t differ = 0;
    for (size_t i = 1; i < n; i++) differ |= r[i].key ^ r[0].key;
    for (unsigned shift = 0; shift < 64; shift += DIGIT_BITS) {
        if (!((differ >> shift) % DIGITS)) continue;
        uint32_t bins[DIGITS] = {0};
        for (size_t i = 0; i < n; i++) bins[(r[i].key >> shift) % DIGITS]++;
        start_bins(bins, DIGITS);
        for (size_t i = 0; i < n; i++) spare[bins[(r[i].key >> shift) % DIGITS]++] = r[i];
        memcpy(r, spare, n * sizeof *r);
    }
}

static bool is_after(const struct ranked *a, const struct ranked *b)
{
    return LIKELY(a->prefix != b->prefix) ? a->prefix > b->prefix : a->key > b->key;
}

static void insertion_sort(struct ranked *r, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        if (LIKELY(r[i - 1].prefix < r[i].prefix)) continue;
        const struct ranked moved = r[i];
        size_t k = i;
        for (; k > 0 && is_after(&r[k - 1], &moved); k--) r[k] = r[k - 1];
        r[k] = moved;
    }
}

/* Fills sorted[] with the n first cells. With a bin for each key, few hashes share
 * one, and the insertion sort has little to move. */
static void sort_firsts(struct distinct *d, size_t n)
{
    const unsigned bits = bits_for(n), shift = 32 - bits;
    const size_t n_bins = (size_t)1 << bits;
    const uint64_t *restrict cells = d->cells;
    const uint32_t *restrict firsts = d->firsts;
    struct ranked *restrict unsorted = d->unsorted, *restrict sorted = d->sorted;
    uint32_t *restrict bins = d->slots;
    uint64_t differ = 1;
    for (size_t u = 0; u < n; u++) differ |= cells[firsts[u]] ^ cells[0];
    const int common = __builtin_clzll(differ);
    memset(bins, 0, n_bins * sizeof *bins);
    for (size_t u = 0; u < n; u++) {
        uint64_t key = cells[firsts[u]];
        uint32_t prefix = partition_bucket(key) << (32 - BUCKET_BITS) |
                          (uint32_t)(key << common >> (32 + BUCKET_BITS));
        unsorted[u] = (struct ranked){key, prefix, firsts[u]};
        bins[prefix >> shift]++;
    }
    bool crowded = start_bins(bins, n_bins) > CROWDED && bits >= BUCKET_BITS;
    for (size_t u = 0; u < n; u++)
        sorted[bins[unsorted[u].prefix >> shift]++] = unsorted[u];
    for (size_t b = 0, first = 0; crowded && b < n_bins; first = bins[b++])
        if (bins[b] - first > CROWDED)
            sort_by_key(sorted + first, unsorted, bins[b] - first);
    insertion_sort(sorted, n);
}

size_t distinct_find(struct distinct *d, size_t n, uint64_t *keys, uint32_t *counts)
{
    size_t n_distinct = find_firsts(d, n);
    sort_firsts(d, n_distinct);
    /* Each count is read, and then makes way for its key's index. */
    uint32_t *restrict of_first = d->counts, *restrict index = d->index;
    const struct ranked *sorted = d->sorted;
    for (uint32_t u = 0; u < n_distinct; u++) {
        keys[u] = sorted[u].key;
        counts[u] = of_first[sorted[u].cell];
        of_first[sorted[u].cell] = u;
    }
    for (size_t i = 0; i < n; i++) index[i] = of_first[index[i]];
    return n_distinct;
}
