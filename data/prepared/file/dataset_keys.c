#include "data/prepared/file/dataset_keys.h"

#include <string.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/partition.h"

enum { DIGIT = 10, DIGITS = 1 << DIGIT, NEAR = 32 }; /* bits that are sorted by at once */
/* Members whose memory is asked for early: per step, and at once. */
enum { FIRST_SLOTS = 64, AHEAD = 8, SOME = 64 };

/* ---- keys ---- */

static void place_key(struct key_set *s, uint64_t key, uint32_t number)
{
    size_t i = hash_mix(key) & (s->n_slots - 1);
    while (s->slots[i]) i = (i + 1) & (s->n_slots - 1);
    s->slots[i] = number + 1;
}

/* Zeros, to be visited at random. */
static void *new_slots(size_t n, size_t size)
{
    void *slots = mem_array(n, size);
    if (!slots) return NULL;
    mem_large(slots, n * size);
    return memset(slots, 0, n * size);
}

/* As mem_resize(), for blocks that are visited at random. */
static void *resize(void *block, size_t used, size_t max)
{
    void *p = mem_alloc(max);
    if (!p) return NULL;
    mem_large(p, max);
    if (used) memcpy(p, block, used);
    mem_free(block);
    return p;
}

/* Room for n more members. */
static bool grow_keys(struct key_set *s, size_t n)
{
    if (s->n + n >= KEY_SET_FULL) return false;
    if (s->n + n > s->max) {
        size_t max = s->max ? 2 * s->max : FIRST_SLOTS / 2;
        while (max < s->n + n) max *= 2;
        uint64_t *keys = resize(s->keys, s->n * sizeof *keys, max * sizeof *keys);
        if (!keys) return false;
        s->keys = keys;
        s->max = max;
    }
    if (2 * (s->n + n) <= s->n_slots) return true;
    size_t n_slots = s->n_slots ? 2 * s->n_slots : FIRST_SLOTS;
    while (n_slots < 2 * (s->n + n)) n_slots *= 2;
    uint32_t *slots = new_slots(n_slots, sizeof *slots);
    if (!slots) return false;
    mem_free(s->slots);
    s->slots = slots;
    s->n_slots = n_slots;
    for (size_t i = 0; i < s->n; i++) {
        if (i + AHEAD < s->n) PREFETCH(&slots[hash_mix(s->keys[i + AHEAD]) & (n_slots - 1)]);
        place_key(s, s->keys[i], (uint32_t)i);
    }
    return true;
}

/* There is room; slot: where to look first. */
static uint32_t add_key(struct key_set *s, uint64_t key, size_t slot)
{
    for (; s->slots[slot]; slot = (slot + 1) & (s->n_slots - 1))
        if (s->keys[s->slots[slot] - 1] == key) return s->slots[slot] - 1;
    s->keys[s->n] = key;
    s->slots[slot] = (uint32_t)++s->n;
    return (uint32_t)(s->n - 1);
}

uint32_t key_set_add(struct key_set *s, uint64_t key)
{
    /* Members do not need the room that a new one would. */
    if (s->n_slots) {
        size_t i = hash_mix(key) & (s->n_slots - 1);
        for (; s->slots[i]; i = (i + 1) & (s->n_slots - 1))
            if (s->keys[s->slots[i] - 1] == key) return s->slots[i] - 1;
    }
    return grow_keys(s, 1) ? add_key(s, key, hash_mix(key) & (s->n_slots - 1)) : KEY_SET_FULL;
}

/* Some at a time: first all their slots are asked for, then all members in these. */
bool key_set_add_all(struct key_set *s, const uint64_t *keys, size_t n, uint32_t *codes)
{
    size_t slot[SOME];
    for (size_t first = 0; first < n; first += SOME) {
        size_t some = n - first < SOME ? n - first : SOME;
        if (!grow_keys(s, some)) return false;
        for (size_t i = 0; i < some; i++) {
            slot[i] = hash_mix(keys[first + i]) & (s->n_slots - 1);
            PREFETCH(&s->slots[slot[i]]);
        }
        for (size_t i = 0; i < some; i++)
            if (s->slots[slot[i]]) PREFETCH(&s->keys[s->slots[slot[i]] - 1]);
        for (size_t i = 0; i < some; i++)
            codes[first + i] = add_key(s, keys[first + i], slot[i]);
    }
    return true;
}

void key_set_freeze(struct key_set *s)
{
    mem_free(s->slots);
    s->slots = NULL;
    s->n_slots = 0;
}

void key_set_clear(struct key_set *s)
{
    if (s->n_slots) memset(s->slots, 0, s->n_slots * sizeof *s->slots);
    s->n = 0;
}

void key_set_close(struct key_set *s)
{
    mem_free(s->keys);
    mem_free(s->slots);
    *s = (struct key_set){0};
}

struct ranked {
    uint64_t key;
    uint32_t number;
};

/* In the order of one digit; what has the same one stays in its order. Gives how many have the
 * most frequent one. */
static size_t sort_digit(const struct ranked *from, struct ranked *to, size_t n, unsigned shift)
{
    uint32_t at[DIGITS] = {0}, next = 0, most = 0;
    for (size_t i = 0; i < n; i++) at[from[i].key >> shift & (DIGITS - 1)]++;
    for (size_t d = 0; d < DIGITS; d++) {
        uint32_t here = at[d];
        if (here > most) most = here;
        at[d] = next;
        next += here;
    }
    for (size_t i = 0; i < n; i++) to[at[from[i].key >> shift & (DIGITS - 1)]++] = from[i];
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
    if (sort_digit(r, spare, n, bits > DIGIT ? bits - DIGIT : 0) <= NEAR) {
        sort_near(spare, r, n);
        return;
    }
    struct ranked *from = r, *to = spare;
    for (unsigned shift = 0; shift < 64; shift += DIGIT) {
        if (!(differ >> shift & (DIGITS - 1))) continue;
        sort_digit(from, to, n, shift);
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

size_t keys_find(const uint64_t *sorted, size_t n, uint64_t key)
{
    size_t low = 0, high = n;
    while (low < high) {
        size_t mid = low + (high - low) / 2;
        if (partition_before(sorted[mid], key))
            low = mid + 1;
        else
            high = mid;
    }
    return low < n && sorted[low] == key ? low : SIZE_MAX;
}

/* ---- texts ---- */

enum { HALF = 32 };

static void place_text(struct text_set *s, uint64_t hash, uint32_t number)
{
    size_t i = hash & (s->n_slots - 1);
    while (s->slots[i]) i = (i + 1) & (s->n_slots - 1);
    s->slots[i] = hash >> HALF << HALF | (number + 1);
}

static bool grow_texts(struct text_set *s, size_t bytes)
{
    if (s->n + 1 >= KEY_SET_FULL) return false;
    if (s->n + 1 >= s->max) {
        size_t max = s->max ? 2 * s->max : FIRST_SLOTS / 2;
        uint64_t *start = resize(s->start, (s->n + (s->start != NULL)) * sizeof *start, max * sizeof *start);
        if (!start) return false;
        if (!s->n) start[0] = 0;
        s->start = start;
        s->max = max;
    }
    if (s->n_bytes + bytes > s->max_bytes) {
        size_t max = 2 * s->max_bytes + bytes + 256;
        char *p = resize(s->bytes, s->n_bytes, max);
        if (!p) return false;
        s->bytes = p;
        s->max_bytes = max;
    }
    if (2 * (s->n + 1) <= s->n_slots) return true;
    size_t n = s->n_slots ? 2 * s->n_slots : FIRST_SLOTS;
    uint64_t *slots = new_slots(n, sizeof *slots);
    if (!slots) return false;
    mem_free(s->slots);
    s->slots = slots;
    s->n_slots = n;
    for (size_t i = 0; i < s->n; i++) {
        struct text t = text_set_get(s, i);
        place_text(s, hash_id(t.s, t.n), (uint32_t)i);
    }
    return true;
}

/* Most texts are a few bytes, for which a call takes longer than the comparison. */
static bool same_bytes(const char *a, const char *b, size_t n)
{
    uint32_t x[2], y[2];
    if (n < sizeof *x || n > sizeof x) return !memcmp(a, b, n);
    memcpy(&x[0], a, sizeof *x);
    memcpy(&y[0], b, sizeof *y);
    memcpy(&x[1], a + n - sizeof *x, sizeof *x);
    memcpy(&y[1], b + n - sizeof *y, sizeof *y);
    return x[0] == y[0] && x[1] == y[1];
}

static uint32_t add_text(struct text_set *s, const struct hashed_text *t)
{
    if (s->n_slots) {
        size_t i = t->hash & (s->n_slots - 1);
        for (; s->slots[i]; i = (i + 1) & (s->n_slots - 1)) {
            if (s->slots[i] >> HALF != t->hash >> HALF) continue;
            uint32_t number = (uint32_t)s->slots[i] - 1;
            struct text have = text_set_get(s, number);
            if (have.n == t->n && same_bytes(have.s, t->s, t->n)) return number;
        }
    }
    if (!grow_texts(s, t->n)) return KEY_SET_FULL;
    place_text(s, t->hash, (uint32_t)s->n);
    memcpy(s->bytes + s->n_bytes, t->s, t->n);
    s->n_bytes += t->n;
    s->start[++s->n] = s->n_bytes;
    return (uint32_t)(s->n - 1);
}

/* Number of the text that is likely the same, + 1; 0: none. */
static uint32_t likely(const struct text_set *s, const struct hashed_text *t)
{
    uint64_t slot = s->slots[t->hash & (s->n_slots - 1)];
    return slot >> HALF == t->hash >> HALF ? (uint32_t)slot : 0;
}

bool text_set_add_all(struct text_set *s, const struct hashed_text *texts, size_t n,
                      uint32_t *codes)
{
    for (size_t i = 0; i < n; i++) {
        if (s->n_slots && i + 3 * AHEAD < n) {
            PREFETCH(&s->slots[texts[i + 3 * AHEAD].hash & (s->n_slots - 1)]);
            uint32_t number = likely(s, &texts[i + 2 * AHEAD]);
            if (number) PREFETCH(&s->start[number - 1]);
            number = likely(s, &texts[i + AHEAD]);
            if (number) PREFETCH(&s->bytes[s->start[number - 1]]);
        }
        codes[i] = TEXT_MISSING;
        if (!texts[i].s) continue;
        codes[i] = add_text(s, &texts[i]);
        if (codes[i] == KEY_SET_FULL) return false;
    }
    return true;
}

void text_set_clear(struct text_set *s)
{
    if (s->slots) memset(s->slots, 0, s->n_slots * sizeof *s->slots);
    s->n = s->n_bytes = 0;
}

void text_set_close(struct text_set *s)
{
    mem_free(s->bytes);
    mem_free(s->start);
    mem_free(s->slots);
    *s = (struct text_set){0};
}
