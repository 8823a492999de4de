#include "data/raw/join/side_ahead.h"

#include "common/base/compiler.h"

static const uint32_t *entry_of(const struct side_table *t, uint64_t hash)
{
    return t->keys.directory + lookup_entry(hash_mix(hash), t->keys.bits);
}

/* Prefetches the cell offsets of a key's row, and returns the row or SIZE_MAX. A dated table gives SIZE_MAX, since
 * its row depends on a time that is not known yet. */
static size_t fetch_offsets(const struct side_table *t, uint64_t hash)
{
    const size_t key = lookup_find(&t->keys, hash);
    if (key == SIZE_MAX || side_table_is_dated(t)) return SIZE_MAX;
    const size_t row = side_table_row(t, key);
    const size_t size = t->is_narrow ? sizeof(uint32_t) : sizeof(uint64_t);
    const char *offsets = (const char *)t->offsets + row * t->stride * size;
    __builtin_prefetch(offsets);
    __builtin_prefetch(offsets + t->n_cells * size);
    return row;
}

/* Prefetches the keys at the directory's entry for this hash. It is inlined because GCC drops the call of a function
 * that only prefetches. */
ALWAYS_INLINE void fetch_keys(const struct side_table *t, uint64_t hash)
{
    const size_t first = *entry_of(t, hash);
    if (first + 2 >= t->keys.n) return;
    __builtin_prefetch(t->keys.keys + first);
    __builtin_prefetch(t->keys.keys + first + 2);
    const uint32_t *next = side_table_is_dated(t) ? t->first : t->rows;
    if (next) __builtin_prefetch(next + first);
}

void side_ahead_add(struct side_ahead *a, const struct side_table *t, const struct values_cfg *values,
                    const struct text *key, size_t n)
{
    char buf[VALUES_ID];
    uint64_t hash = 0;
    for (size_t k = 0; k < n; k++) {
        if (!key[k].n) return;
        hash = side_table_hash_next(hash, k, side_key(values, key[k], buf));
    }
    if (a->at_offsets < t->n_rows && t->n_cells) __builtin_prefetch(side_table_cell(t, a->at_offsets, 0).s);
    a->at_offsets = fetch_offsets(t, a->at_keys);
    a->at_keys = a->at_directory;
    a->at_directory = hash;
    fetch_keys(t, a->at_keys);
    __builtin_prefetch(entry_of(t, hash));
}
