#include "data/prepared/read/key_order.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/base/partition.h"

enum { DIGIT = 10, DIGITS = 1 << DIGIT, NEAR = 32 }; /* bits that are sorted by at once */

struct ranked {
    uint64_t key;
    uint32_t number;
};

/* In the order of one digit; what has the same one stays in its order. Gives how many have the
 * most frequent one. */
static size_t sort_digit(const struct ranked *from, struct ranked *to, size_t n, unsigned shift, unsigned width)
{
    const size_t mask = ((size_t)1 << width) - 1;
    uint32_t at[DIGITS], next = 0, most = 0;
    memset(at, 0, (mask + 1) * sizeof *at);
    for (size_t i = 0; i < n; i++) at[from[i].key >> shift & mask]++;
    for (size_t d = 0; d <= mask; d++) {
        uint32_t here = at[d];
        if (here > most) most = here;
        at[d] = next;
        next += here;
    }
    for (size_t i = 0; i < n; i++) to[at[from[i].key >> shift & mask]++] = from[i];
    return most;
}

/* Each key is near its place. */
static void sort_near(const struct ranked *from, struct ranked *to, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        size_t k = i;
        for (; k > 0 && to[k - 1].key > from[i].key; k--) to[k] = to[k - 1];
        to[k] = from[i];
    }
}

/* By key. Hashes hardly share their first digit that differs; others are sorted by one digit after
 * the other. spare: as much room as r. */
static void sort_bucket(struct ranked *r, struct ranked *spare, size_t n)
{
    uint64_t differ = 0;
    for (size_t i = 1; i < n; i++) differ |= r[i].key ^ r[0].key;
    if (!differ) return;
    unsigned bits = 64 - (unsigned)__builtin_clzll(differ);
    /* The keys of a window leave most buckets small, and a digit needs no more values than keys. */
    unsigned width = 64 - (unsigned)__builtin_clzll(n);
    if (width > DIGIT) width = DIGIT;
    if (sort_digit(r, spare, n, bits > width ? bits - width : 0, width) <= NEAR) {
        sort_near(spare, r, n);
        return;
    }
    struct ranked *from = r, *to = spare;
    for (unsigned shift = 0; shift < 64; shift += DIGIT) {
        if (!(differ >> shift & (DIGITS - 1))) continue;
        sort_digit(from, to, n, shift, DIGIT);
        struct ranked *other = from;
        from = to;
        to = other;
    }
    if (from != r) memcpy(r, from, n * sizeof *r);
}

/* A counting sort by bucket, then each bucket by key. */
enum status key_set_rank(const struct key_set *s, uint32_t *rank, uint64_t *sorted,
                         struct error *err)
{
    size_t at[N_BUCKETS + 1] = {0}, most = 0;
    for (size_t i = 0; i < s->n; i++) at[partition_bucket(s->keys[i]) + 1]++;
    for (size_t b = 0; b < N_BUCKETS; b++) {
        if (at[b + 1] > most) most = at[b + 1];
        at[b + 1] += at[b];
    }
    struct ranked *r = mem_array(s->n + most, sizeof *r);
    if (!r) return mem_error(err, "sorting a dictionary", (s->n + most) * sizeof *r);
    mem_large(r, s->n * sizeof *r);
    for (size_t i = 0; i < s->n; i++)
        r[at[partition_bucket(s->keys[i])]++] = (struct ranked){s->keys[i], (uint32_t)i};
    for (size_t b = 0, first = 0; b < N_BUCKETS; first = at[b++])
        sort_bucket(r + first, r + s->n, at[b] - first);
    for (size_t i = 0; i < s->n; i++) {
        sorted[i] = r[i].key;
        rank[r[i].number] = (uint32_t)i;
    }
    mem_free(r);
    return ST_OK;
}
