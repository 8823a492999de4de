/* Sorts items by a 64-bit key, in linear time if the keys are hashes.
 *
 *   static uint64_t key_of(const struct row *r) { return r->key; }
 *   KEY_SORT_DEFINE(sort_rows, struct row, key_of)
 *
 * defines `static void sort_rows(void *v, void *scratch, size_t n)`. Both arrays have n items,
 * and the result is in v. Items with equal keys keep their order.
 *
 * The items are spread over bins of equal width, which leaves hashes nearly in order, and an
 * insertion sort does the rest. A crowded bin is spread again. Each level takes at least 4 bits
 * off the range of the keys, so no choice of keys makes the sort quadratic. */
#ifndef MTPS_BASE_CONTAINERS_KEY_SORT_H
#define MTPS_BASE_CONTAINERS_KEY_SORT_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/compiler.h"

#define KEY_SORT_DEFINE(name, type, key_of)                                                                            \
    static inline uint64_t name##_key(const void *item)                                                                \
    {                                                                                                                  \
        _Static_assert(sizeof(type) <= KEY_SORT_MOST_BYTES, "the item is too large");                                  \
        return key_of(item);                                                                                           \
    }                                                                                                                  \
    static void name(void *v, void *scratch, size_t n)                                                                 \
    {                                                                                                                  \
        key_sort((struct key_sort_type){sizeof(type), name##_key, name}, v, scratch, n);                               \
    }

/* The rest of this file is inlined into each function of KEY_SORT_DEFINE, where the size and the key are constants. */

enum {
    KEY_SORT_MOST_BYTES = 64,
    KEY_SORT_FEW = 12, /* up to so many items are sorted by insertion */
    KEY_SORT_LEAST_BITS = 4,
    KEY_SORT_MOST_BITS = 12 /* at most 2^12 bins, so that they fit the processor's cache */
};

struct key_sort_type {
    size_t bytes;
    uint64_t (*key)(const void *item);
    void (*sort)(void *v, void *scratch, size_t n);
};

/* A key belongs to bin (key - low) >> shift. */
struct key_sort_bins {
    uint64_t low;
    int shift;
    size_t n;
};

ALWAYS_INLINE void key_sort_by_insertion(struct key_sort_type t, char *v, size_t n)
{
    uint64_t highest = 0;
    for (size_t i = 0; i < n; i++) {
        char item[KEY_SORT_MOST_BYTES], *at = v + i * t.bytes;
        const uint64_t key = t.key(at);
        if (key >= highest) {
            highest = key;
            continue;
        }
        memcpy(item, at, t.bytes);
        do {
            memcpy(at, at - t.bytes, t.bytes);
            at -= t.bytes;
        } while (at > v && t.key(at - t.bytes) > key);
        memcpy(at, item, t.bytes);
    }
}

/* Chooses bins of equal width that cover the items' keys. There is a single bin only if all keys are equal. */
ALWAYS_INLINE struct key_sort_bins key_sort_choose_bins(struct key_sort_type t, const char *v, size_t n)
{
    uint64_t low = UINT64_MAX, high = 0;
    for (size_t i = 0; i < n; i++) {
        const uint64_t key = t.key(v + i * t.bytes);
        if (key < low) low = key;
        if (key > high) high = key;
    }
    /* Aims at two bins for each item, so that few items share a bin and an insertion sort can finish. If the items
     * far outnumber the most bins allowed, each bin must be sorted by a recursive call anyway. The bins are then
     * made large enough to be worth such a call. */
    const size_t wanted = n >> KEY_SORT_MOST_BITS < 2 ? 2 * n : n >> (KEY_SORT_MOST_BITS - 1);
    const int range_bits = 64 - __builtin_clzll((high - low) | 1);
    int bits = KEY_SORT_LEAST_BITS;
    while (bits < KEY_SORT_MOST_BITS && (size_t)1 << bits < wanted) bits++;
    const int shift = range_bits > bits ? range_bits - bits : 0;
    return (struct key_sort_bins){low, shift, (size_t)((high - low) >> shift) + 1};
}

ALWAYS_INLINE void key_sort(struct key_sort_type t, char *v, char *scratch, size_t n)
{
    size_t ends[(1 << KEY_SORT_MOST_BITS) + 1], n_sorted = 0;
    if (n <= KEY_SORT_FEW) {
        key_sort_by_insertion(t, v, n);
        return;
    }
    const struct key_sort_bins bins = key_sort_choose_bins(t, v, n);
    if (bins.n == 1) return;
    memset(ends, 0, (bins.n + 1) * sizeof *ends);
    for (size_t i = 0; i < n; i++) ends[((t.key(v + i * t.bytes) - bins.low) >> bins.shift) + 1]++;
    size_t fullest = 0;
    for (size_t b = 1, sum = 0; b <= bins.n; b++) {
        if (ends[b] > fullest) fullest = ends[b];
        ends[b] = sum += ends[b];
    }
    for (size_t i = 0; i < n; i++) {
        const size_t to = ends[(t.key(v + i * t.bytes) - bins.low) >> bins.shift]++;
        memcpy(scratch + to * t.bytes, v + i * t.bytes, t.bytes);
    }
    memcpy(v, scratch, n * t.bytes);
    for (size_t b = 0, first = 0; fullest > KEY_SORT_FEW && b < bins.n; first = ends[b++]) {
        if (ends[b] - first <= KEY_SORT_FEW) continue;
        key_sort_by_insertion(t, v + n_sorted * t.bytes, first - n_sorted);
        t.sort(v + first * t.bytes, scratch, ends[b] - first);
        n_sorted = ends[b];
    }
    key_sort_by_insertion(t, v + n_sorted * t.bytes, n - n_sorted);
}

#endif
