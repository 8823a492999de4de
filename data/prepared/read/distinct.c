/* A hash table finds the first occurrence of each key, and a counting sort orders those occurrences. */
#include "data/prepared/read/distinct.h"

#include <string.h>

#include "common/base/partition.h"

enum {
    BUCKET_BITS = 10,
    CROWDED = 32,       /* keys in one bin of the counting sort that are too many for an insertion sort */
    DIGIT_BITS = 8,     /* per pass of the radix sort, which sorts a bin with too many keys */
    SMALL_TABLE = 16384 /* slots of a hash table that stays in the processor's nearest caches */
};
_Static_assert(N_BUCKETS == 1 << BUCKET_BITS, "a rank begins with the bucket");

/* Returns the position at which a key first occurs, from its *rank*, the 64-bit word by which it is sorted. A rank's
 * upper half has the key's hash bucket and then the highest bits in which the keys differ, and its lower half has
 * that position. So ranks sort like their keys, unless their upper halves are equal. */
static uint32_t cell_of(uint64_t rank)
{
    return (uint32_t)rank;
}

/* The exponent of the first power of two that is at least n and at least 2. */
static unsigned bits_for(size_t n)
{
    return n <= 2 ? 1 : 64 - (unsigned)__builtin_clzll(n - 1);
}

/* The log2 of the hash table's size for n keys. A collision costs a mispredicted branch, so a small table is kept
 * emptier. */
static unsigned slot_bits(size_t n)
{
    return bits_for(4 * n <= SMALL_TABLE ? 4 * n : 2 * n);
}

bool distinct_reserve(struct distinct *d, size_t n)
{
    if (n < d->capacity) return true;
    distinct_close(d);
    if (n >= UINT32_MAX / 2) return false;
    size_t capacity = n + n / 2 + 1, n_slots = (size_t)1 << slot_bits(capacity);
    ARENA_WITH(mem_array, &d->arena, d->cells, capacity);
    ARENA_WITH(mem_array, &d->arena, d->index, capacity);
    ARENA_WITH(mem_array, &d->arena, d->nth, capacity);
    ARENA_WITH(mem_array, &d->arena, d->slots, n_slots);
    ARENA_WITH(mem_array, &d->arena, d->of_first, capacity);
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

/* Computes the slot of the hash table at which the search for each key begins. Products of 32 bits are vectorised
 * well. */
VECTOR_CLONES static void find_homes(const uint64_t *restrict cells, size_t n, unsigned bits, uint32_t *restrict homes)
{
    for (size_t i = 0; i < n; i++) {
        const uint32_t folded = (uint32_t)cells[i] ^ (uint32_t)(cells[i] >> 32) * 0x85ebca6bu;
        homes[i] = folded * 0x9e3779b1u >> (32 - bits);
    }
}

/* Sets index[i] to the position in `cells` at which key i first occurs, lists those positions in firsts[], and
 * returns their number. An empty slot of the hash table is read as position i, where the key always matches. So new
 * and known keys run the same code, which avoids a branch that the processor could not predict. */
static size_t find_firsts(struct distinct *d, size_t n)
{
    const unsigned bits = slot_bits(n);
    const size_t mask = ((size_t)1 << bits) - 1;
    const uint64_t *restrict cells = d->cells;
    uint32_t *restrict slots = d->slots, *restrict index = d->index;
    uint32_t *restrict firsts = d->firsts;
    size_t n_distinct = 0;
    memset(slots, 0xff, (mask + 1) * sizeof *slots);
    find_homes(cells, n, bits, index);
    for (uint32_t i = 0; i < n; i++) {
        uint64_t key = cells[i];
        size_t at = index[i];
        uint32_t first = slots[at] < i ? slots[at] : i;
        while (UNLIKELY(cells[first] != key)) {
            at = (at + 1) & mask;
            first = slots[at] < i ? slots[at] : i;
        }
        slots[at] = index[i] = first;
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

/* Radix-sorts r[n] by the full keys. It is for a crowded bin, which arises when keys are not evenly spread hashes. */
static void sort_by_key(const uint64_t *cells, uint64_t *r, uint64_t *spare, size_t n)
{
    enum { DIGITS = 1 << DIGIT_BITS };
    uint64_t differ = 0;
    for (size_t i = 1; i < n; i++) differ |= cells[cell_of(r[i])] ^ cells[cell_of(r[0])];
    for (unsigned shift = 0; shift < 64; shift += DIGIT_BITS) {
        if (!((differ >> shift) % DIGITS)) continue;
        uint32_t bins[DIGITS] = {0};
        for (size_t i = 0; i < n; i++) bins[(cells[cell_of(r[i])] >> shift) % DIGITS]++;
        start_bins(bins, DIGITS);
        for (size_t i = 0; i < n; i++) spare[bins[(cells[cell_of(r[i])] >> shift) % DIGITS]++] = r[i];
        memcpy(r, spare, n * sizeof *r);
    }
}

ALWAYS_INLINE void order_pair(uint64_t *low, uint64_t *high)
{
    const uint64_t a = *low, b = *high;
    *low = a < b ? a : b;
    *high = a < b ? b : a;
}

/* Does three rounds of a bubble sort at once, without a branch. After the counting sort, that sorts every bin of up
 * to four keys. */
static void bubble_up(uint64_t *r, size_t n)
{
    if (n < 3) return;
    uint64_t a = r[0], b = r[1], c = r[2]; /* the three largest values passed so far, ascending */
    order_pair(&a, &b);
    order_pair(&b, &c);
    order_pair(&a, &b);
    for (size_t i = 3; i < n; i++) {
        uint64_t next = r[i];
        order_pair(&c, &next);
        order_pair(&b, &c);
        order_pair(&a, &b);
        r[i - 3] = a;
        a = b;
        b = c;
        c = next;
    }
    r[n - 3] = a;
    r[n - 2] = b;
    r[n - 1] = c;
}

static bool is_after(const uint64_t *cells, uint64_t a, uint64_t b)
{
    return a >> 32 != b >> 32 ? a > b : cells[cell_of(a)] > cells[cell_of(b)];
}

static void insertion_sort(const uint64_t *cells, uint64_t *r, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        if (LIKELY((r[i - 1] | UINT32_MAX) < r[i])) continue;
        const uint64_t moved = r[i];
        size_t k = i;
        for (; k > 0 && is_after(cells, r[k - 1], moved); k--) r[k] = r[k - 1];
        r[k] = moved;
    }
}

/* Replaces each key by the word by which it is sorted, which also has its first position (see cell_of()). */
VECTOR_CLONES static void rank_keys(const uint32_t *restrict firsts, size_t n, uint64_t *restrict keys)
{
    uint64_t differ = 1;
    for (size_t u = 0; u < n; u++) differ |= keys[u] ^ keys[0];
    const int common = __builtin_clzll(differ);
    for (size_t u = 0; u < n; u++) {
        const uint64_t bits = keys[u] << common >> (32 + BUCKET_BITS);
        keys[u] = (uint64_t)partition_bucket(keys[u]) << (64 - BUCKET_BITS) | bits << 32 | firsts[u];
    }
}

/* Sorts the n distinct keys into d->sorted, each encoded as the sortable word that rank_keys() makes of it. A
 * counting sort first puts them into about n bins by their highest bits. Keys are hashes, so few share a bin, and
 * little is left to sort afterwards. */
static void sort_firsts(struct distinct *d, size_t n)
{
    const unsigned bits = bits_for(n), shift = 64 - bits;
    const size_t n_bins = (size_t)1 << bits;
    uint64_t *restrict unsorted = d->unsorted, *restrict sorted = d->sorted;
    uint32_t *restrict bins = d->slots;
    for (size_t u = 0; u < n; u++) unsorted[u] = d->cells[d->firsts[u]];
    rank_keys(d->firsts, n, unsorted);
    memset(bins, 0, n_bins * sizeof *bins);
    for (size_t u = 0; u < n; u++) bins[unsorted[u] >> shift]++;
    bool crowded = start_bins(bins, n_bins) > CROWDED && bits >= BUCKET_BITS;
    for (size_t u = 0; u < n; u++) sorted[bins[unsorted[u] >> shift]++] = unsorted[u];
    if (!crowded) bubble_up(sorted, n);
    if (crowded)
        for (size_t b = 0, first = 0; b < n_bins; first = bins[b++])
            if (bins[b] - first > CROWDED) sort_by_key(d->cells, sorted + first, unsorted, bins[b] - first);
    insertion_sort(d->cells, sorted, n);
}

size_t distinct_find(struct distinct *d, size_t n, uint64_t *keys, uint32_t *counts)
{
    size_t n_distinct = find_firsts(d, n);
    sort_firsts(d, n_distinct);
    uint32_t *restrict of_first = d->of_first;
    uint32_t *restrict index = d->index, *restrict nth = d->nth;
    const uint64_t *sorted = d->sorted, *cells = d->cells;
    for (uint32_t u = 0; u < n_distinct; u++) {
        const uint32_t first = cell_of(sorted[u]);
        keys[u] = cells[first];
        counts[u] = 0;
        of_first[first] = u;
    }
    for (size_t i = 0; i < n; i++) {
        index[i] = of_first[index[i]];
        nth[i] = counts[index[i]]++;
    }
    return n_distinct;
}
