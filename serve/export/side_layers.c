/* Merges, subtracts and filters layers of side tables. Each operation chooses keys, and then copies all their rows
 * in the order of a bundle. */
#include "serve/export/side_layers.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/text/raw_text.h"

#define WHAT "a layer of a side table"

/* A key of a side table, with the range of its rows. */
struct table_key {
    const struct side_table *table; /* the layer that has the key; NULL if the key was not found */
    uint64_t hash;
    size_t first, end;
};

static struct table_key key_at(const struct side_table *t, size_t i)
{
    return (struct table_key){t, t->keys.keys[i], t->first ? t->first[i] : i, t->first ? t->first[i + 1] : i + 1};
}

static struct table_key find_newest(const struct side_table *layers, size_t n, uint64_t hash)
{
    while (n--) {
        size_t i = lookup_find(&layers[n].keys, hash);
        if (i != SIZE_MAX) return key_at(&layers[n], i);
    }
    return (struct table_key){0};
}

static struct text cell_at(const struct side_table *t, size_t place, size_t cell)
{
    return side_table_cell(t, side_table_row(t, place), cell);
}

/* ---- copying ---- */

static enum status copy_index(const struct table_key *keys, size_t n, bool is_dated, struct arena *arena,
                              struct side_table *t, struct error *err)
{
    const size_t entries = lookup_directory_size(n);
    const unsigned bits = lookup_bits(n);
    uint32_t *directory, *first;
    uint64_t *hashes;
    ARENA_ARRAY(arena, directory, entries);
    ARENA_ARRAY(arena, hashes, n);
    ARENA_ARRAY(arena, first, n + 1);
    TRY(arena_status(arena, WHAT, err));
    for (size_t i = 0; i < n; i++) {
        hashes[i] = keys[i].hash;
        directory[lookup_entry(hash_mix(hashes[i]), bits) + 1]++;
        first[i + 1] = first[i] + (uint32_t)(keys[i].end - keys[i].first);
    }
    for (size_t i = 1; i < entries; i++) directory[i] += directory[i - 1];
    t->keys = (struct lookup_keys){n, bits, directory, hashes};
    t->first = is_dated ? first : NULL;
    t->n_rows = first[n];
    return ST_OK;
}

static enum status copy_keys(const struct table_key *keys, size_t n, const struct side_table *like, struct arena *arena,
                             struct side_table *t, struct error *err)
{
    uint64_t *offset;
    double *time;
    char *bytes;
    *t = (struct side_table){.n_cells = like->n_cells, .stride = like->n_cells};
    TRY(copy_index(keys, n, side_table_is_dated(like), arena, t, err));
    for (const struct table_key *k = keys; k < keys + n; k++)
        for (size_t place = k->first; place < k->end; place++)
            for (size_t c = 0; c < t->n_cells; c++) t->n_bytes += cell_at(k->table, place, c).n;
    t->offsets = ARENA_ARRAY(arena, offset, t->n_rows * t->n_cells + 1);
    t->times = ARENA_ARRAY(arena, time, t->first ? t->n_rows : 0);
    t->bytes = ARENA_WITH(mem_array, arena, bytes, t->n_bytes);
    TRY(arena_status(arena, WHAT, err));
    for (const struct table_key *k = keys; k < keys + n; k++)
        for (size_t place = k->first; place < k->end; place++) {
            if (t->first) *time++ = k->table->times[place];
            for (size_t c = 0; c < t->n_cells; c++, offset++) {
                const struct text cell = cell_at(k->table, place, c);
                if (cell.n) memcpy(bytes + *offset, cell.s, cell.n);
                offset[1] = *offset + cell.n;
            }
        }
    return ST_OK;
}

/* ---- choosing ---- */

static int by_mixed_hash(const void *a, const void *b)
{
    const uint64_t x = hash_mix(((const struct table_key *)a)->hash);
    const uint64_t y = hash_mix(((const struct table_key *)b)->hash);
    return (x > y) - (x < y);
}

enum status side_layers_merge(const struct side_table *layers, size_t n, struct arena *arena, struct side_table *out,
                              struct error *err)
{
    struct table_key *keys;
    size_t most = 0, n_keys = 0;
    for (size_t i = 0; i < n; i++) most += layers[i].keys.n;
    ARENA_WITH(mem_array, arena, keys, most);
    TRY(arena_status(arena, WHAT, err));
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < layers[i].keys.n; k++)
            if (!find_newest(layers + i + 1, n - i - 1, layers[i].keys.keys[k]).table)
                keys[n_keys++] = key_at(&layers[i], k);
    qsort(keys, n_keys, sizeof *keys, by_mixed_hash);
    return copy_keys(keys, n_keys, layers, arena, out, err);
}

enum status side_layers_remove(const struct side_table *layer, side_key_leaves *leaves, const void *arg,
                               struct arena *arena, struct side_table *out, struct error *err)
{
    struct table_key *keys;
    size_t n_keys = 0, n_rows = 0;
    ARENA_WITH(mem_array, arena, keys, layer->keys.n);
    TRY(arena_status(arena, WHAT, err));
    for (size_t i = 0; i < layer->keys.n; i++) {
        struct table_key key = key_at(layer, i);
        const double until = leaves(arg, key.hash);
        while (key.first < key.end && !isnan(until) && (!layer->first || layer->times[key.first] <= until)) key.first++;
        if (key.first < key.end) keys[n_keys++] = key;
        n_rows += key.end - key.first;
    }
    *out = *layer;
    return n_rows == layer->n_rows ? ST_OK : copy_keys(keys, n_keys, layer, arena, out, err);
}

static bool have_same_rows(struct table_key a, struct table_key b)
{
    if (!b.table || a.end - a.first != b.end - b.first) return false;
    for (; a.first < a.end; a.first++, b.first++) {
        if (a.table->first && a.table->times[a.first] != b.table->times[b.first]) return false;
        for (size_t c = 0; c < a.table->n_cells; c++)
            if (!raw_text_equal(cell_at(a.table, a.first, c), cell_at(b.table, b.first, c))) return false;
    }
    return true;
}

enum status side_layers_subtract(const struct side_table *whole, const struct side_table *layers, size_t n,
                                 struct arena *arena, struct side_table *out, struct error *err)
{
    const size_t most = whole->keys.n / 2;
    struct table_key *keys;
    size_t n_keys = 0;
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; k < layers[i].keys.n; k++)
            if (lookup_find(&whole->keys, layers[i].keys.keys[k]) == SIZE_MAX)
                return error_set(err, ST_MISMATCH, "it has lost a key");
    ARENA_WITH(mem_array, arena, keys, most);
    TRY(arena_status(arena, WHAT, err));
    for (size_t i = 0; i < whole->keys.n; i++) {
        const struct table_key key = key_at(whole, i);
        if (have_same_rows(key, find_newest(layers, n, key.hash))) continue;
        if (n_keys == most) return error_set(err, ST_MISMATCH, "most of its keys have changed");
        keys[n_keys++] = key;
    }
    return copy_keys(keys, n_keys, whole, arena, out, err);
}
