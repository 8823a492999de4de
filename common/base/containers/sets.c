#include "common/base/containers/sets.h"

#include <assert.h>
#include <string.h>

#include "common/base/containers/key_set_copy.h"
#include "common/base/containers/key_set_find_all.h"
#include "common/base/hash.h"
#include "common/base/mem.h"

/* Both sets use linear probing and are at most half full. Large ones miss the cache at
 * every probe, so bulk calls prefetch AHEAD members ahead, or a GROUP of them at once. */
enum { FIRST_SLOTS = 64, AHEAD = 8, GROUP = 64 };

/* ---- keys ---- */

static void place_key(struct key_set *s, uint64_t key, uint32_t number)
{
    size_t i = hash_mix(key) & (s->n_slots - 1);
    while (s->slots[i]) i = (i + 1) & (s->n_slots - 1);
    s->slots[i] = number + 1;
}

/* Allocates a hash table's slots on large pages, which save misses of the TLB because slots are visited at random. */
static void *new_slots(size_t n, size_t size)
{
    void *slots = mem_array(n, size);
    if (!slots) return NULL;
    mem_large(slots, n * size);
    return memset(slots, 0, n * size);
}

/* Resizes a block like mem_resize(), but on large pages. */
static void *resize(void *block, size_t used, size_t max)
{
    void *p = mem_alloc(max);
    if (!p) return NULL;
    mem_large(p, max);
    if (block) memcpy(p, block, used);
    mem_free(block);
    return p;
}

/* Makes capacity for n more keys. */
static bool grow_keys(struct key_set *s, size_t n)
{
    if (s->n + n >= SET_NONE) return false;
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

/* Copies the set, and then empties the slots of all keys after the first n. That is safe with linear probing,
 * because the search for a key passes only slots of keys that were added before it. */
bool key_set_copy(struct key_set *to, const struct key_set *from, size_t n)
{
    assert(n <= from->n && !to->max);
    if (!n) return true;
    const size_t slot_bytes = from->n_slots * sizeof *to->slots, mask = from->n_slots - 1;
    *to = (struct key_set){.n = n, .max = from->max, .n_slots = from->n_slots};
    to->keys = resize(NULL, 0, to->max * sizeof *to->keys);
    to->slots = resize(NULL, 0, slot_bytes);
    if (!to->keys || !to->slots) return false;
    memcpy(to->keys, from->keys, n * sizeof *to->keys);
    memcpy(to->slots, from->slots, slot_bytes);
    for (size_t member = n; member < from->n; member++) {
        size_t i = hash_mix(from->keys[member]) & mask;
        while (to->slots[i] != member + 1) i = (i + 1) & mask;
        to->slots[i] = 0;
    }
    return true;
}

/* Returns the index of the key, and adds it if it is new. The caller has made room for one more key. The search in
 * the hash table begins at `slot`. */
static uint32_t add_key(struct key_set *s, uint64_t key, size_t slot)
{
    for (; s->slots[slot]; slot = (slot + 1) & (s->n_slots - 1))
        if (s->keys[s->slots[slot] - 1] == key) return s->slots[slot] - 1;
    s->keys[s->n] = key;
    s->slots[slot] = (uint32_t)++s->n;
    return (uint32_t)(s->n - 1);
}

uint32_t key_set_find(const struct key_set *s, uint64_t key)
{
    assert(s->n_slots || !s->n); /* a frozen set has no hash table to search */
    if (!s->n_slots) return SET_NONE;
    size_t i = hash_mix(key) & (s->n_slots - 1);
    for (; s->slots[i]; i = (i + 1) & (s->n_slots - 1))
        if (s->keys[s->slots[i] - 1] == key) return s->slots[i] - 1;
    return SET_NONE;
}

uint32_t key_set_add(struct key_set *s, uint64_t key)
{
    /* A known key is found even when there is no memory for a new one. */
    uint32_t index = key_set_find(s, key);
    if (index != SET_NONE || !grow_keys(s, 1)) return index;
    return add_key(s, key, hash_mix(key) & (s->n_slots - 1));
}

/* Finds the hash slot at which probing begins for each of n keys. All slots are prefetched first, and then the keys
 * that they point to. */
ALWAYS_INLINE void prefetch_group(const struct key_set *s, const uint64_t *keys, size_t n, size_t *slot)
{
    for (size_t i = 0; i < n; i++) {
        slot[i] = hash_mix(keys[i]) & (s->n_slots - 1);
        PREFETCH(&s->slots[slot[i]]);
    }
    for (size_t i = 0; i < n; i++)
        if (s->slots[slot[i]]) PREFETCH(&s->keys[s->slots[slot[i]] - 1]);
}

bool key_set_add_all(struct key_set *s, const uint64_t *keys, size_t n, uint32_t *codes)
{
    size_t slot[GROUP];
    for (size_t first = 0; first < n; first += GROUP) {
        size_t some = n - first < GROUP ? n - first : GROUP;
        if (!grow_keys(s, some)) return false;
        prefetch_group(s, keys + first, some, slot);
        for (size_t i = 0; i < some; i++) codes[first + i] = add_key(s, keys[first + i], slot[i]);
    }
    return true;
}

void key_set_find_all(const struct key_set *s, const uint64_t *keys, size_t n, uint32_t *codes)
{
    size_t slot[GROUP];
    for (size_t first = 0; first < n; first += GROUP) {
        size_t some = n - first < GROUP ? n - first : GROUP;
        if (s->n_slots) prefetch_group(s, keys + first, some, slot);
        for (size_t i = first; i < first + some; i++) codes[i] = key_set_find(s, keys[i]);
    }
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
    if (s->n + 1 >= SET_NONE) return false;
    if (s->n + 1 >= s->max) {
        size_t max = s->max ? 2 * s->max : FIRST_SLOTS / 2;
        uint64_t *start = resize(s->start, (s->n + (s->start != NULL)) * sizeof *start, max * sizeof *start);
        if (!start) return false;
        if (!s->n) start[0] = 0;
        s->start = start;
        s->max = max;
    }
    if (!s->bytes || s->n_bytes + bytes > s->max_bytes) {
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

/* Compares n bytes for equality. Most texts are a few bytes, for which a call of memcmp() takes longer than the
 * comparison. */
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

static uint32_t find_text(const struct text_set *s, struct text t, uint64_t hash)
{
    if (!s->n_slots) return SET_NONE;
    size_t i = hash & (s->n_slots - 1);
    for (; s->slots[i]; i = (i + 1) & (s->n_slots - 1)) {
        if (s->slots[i] >> HALF != hash >> HALF) continue;
        uint32_t index = (uint32_t)s->slots[i] - 1;
        struct text have = text_set_get(s, index);
        if (have.n == t.n && same_bytes(have.s, t.s ? t.s : "", t.n)) return index;
    }
    return SET_NONE;
}

uint32_t text_set_find(const struct text_set *s, struct text t)
{
    return find_text(s, t, hash_id(t.s, t.n));
}

uint32_t text_set_add(struct text_set *s, struct text t)
{
    uint64_t hash = hash_id(t.s, t.n);
    uint32_t index = find_text(s, t, hash);
    if (index != SET_NONE || !grow_texts(s, t.n)) return index;
    place_text(s, hash, (uint32_t)s->n);
    if (t.n) memcpy(s->bytes + s->n_bytes, t.s, t.n);
    s->n_bytes += t.n;
    s->start[++s->n] = s->n_bytes;
    return (uint32_t)(s->n - 1);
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
