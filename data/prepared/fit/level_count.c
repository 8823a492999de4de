/* A hash set of keys with their counts beside it. */
#include "data/prepared/fit/level_count.h"

#include <stdlib.h>

#include "common/base/containers/array.h"
#include "common/base/partition.h"

static bool put(struct level_count *c, uint64_t key, uint64_t count)
{
    /* The hash differs from the one by which a key_set places keys, because keys from one range of that hash would
     * crowd the set. */
    uint64_t hash = hash_mix(~key);
    size_t n = c->keys.n;
    if (hash < c->range.from || hash > c->range.to) return true;
    if (!ARRAY_RESERVE(c->counts, c->capacity, n + 1)) return false;
    uint32_t i = key_set_add(&c->keys, key);
    if (i == SET_NONE) return false;
    c->counts[i] = count + (i == n ? 0 : c->counts[i]);
    return true;
}

/* Shrinks the range of hashes whose keys are counted, so that it ends at `to`, and drops the keys beyond. The set is
 * rebuilt in place. That is safe, because a remaining key can only move towards the front of the arrays. */
static bool narrow(struct level_count *c, uint64_t to)
{
    size_t n = c->keys.n;
    c->range.to = to;
    key_set_clear(&c->keys);
    for (size_t i = 0; i < n; i++)
        if (!put(c, c->keys.keys[i], c->counts[i])) return false;
    return true;
}

bool level_count_add(struct level_count *c, uint64_t key, uint64_t count)
{
    bool ok = put(c, key, count);
    while (ok && c->keys.n > c->most_keys) ok = narrow(c, c->range.from + (c->range.to - c->range.from) / 2);
    return ok;
}

void level_count_pack(const struct level_count *c, struct buffer *out)
{
    pack_u64(out, c->range.to);
    pack_u64(out, c->keys.n);
    pack(out, c->keys.keys, c->keys.n * sizeof *c->keys.keys);
    pack(out, c->counts, c->keys.n * sizeof *c->counts);
}

bool level_count_merge(struct level_count *c, struct unpacker *packed)
{
    uint64_t to = unpack_u64(packed), n = unpack_u64(packed);
    const uint64_t *keys = unpack(packed, n, sizeof *keys);
    const uint64_t *counts = unpack(packed, n, sizeof *counts);
    bool ok = to >= c->range.to || narrow(c, to);
    for (size_t i = 0; ok && counts && i < n; i++) ok = level_count_add(c, keys[i], counts[i]);
    return ok;
}

void level_count_close(struct level_count *c)
{
    key_set_close(&c->keys);
    mem_free(c->counts);
}

static int compare_levels(const void *a, const void *b)
{
    const struct level_frequency *x = a, *y = b;
    if (x->count != y->count) return x->count > y->count ? -1 : 1;
    return partition_before(y->key, x->key) - partition_before(x->key, y->key);
}

bool best_levels_add(struct best_levels *best, size_t most, const struct level_count *round)
{
    if (!ARRAY_RESERVE(best->v, best->capacity, best->n + round->keys.n)) return false;
    for (size_t i = 0; i < round->keys.n; i++)
        best->v[best->n++] = (struct level_frequency){round->keys.keys[i], round->counts[i]};
    if (best->n) qsort(best->v, best->n, sizeof *best->v, compare_levels);
    if (best->n > most) best->n = most;
    return true;
}
