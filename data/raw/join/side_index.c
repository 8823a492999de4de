/* Sorts the rows of a side table by key. A table with one row for each key is ordered by counting, in linear time. A
 * key of a dated table may have any number of rows, so these are sorted by comparing. */
#include "data/raw/join/side_index.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "common/base/parallel.h"
#include "common/base/partition.h"

enum { SLICE_ROWS = 1 << 14 }; /* rows that a thread takes at once */

void side_row_key_of(const struct side_table *t, size_t row, struct side_row_key *out)
{
    out->n = t->stride - t->n_cells;
    for (size_t k = 0; k < out->n; k++) {
        out->columns[k] = side_table_cell(t, row, t->n_cells + k);
        assert(out->columns[k].s);
    }
}

uint64_t side_row_key_hash(const struct side_row_key *key)
{
    uint64_t hash = 0;
    for (size_t k = 0; k < key->n; k++) hash = side_table_hash_next(hash, k, key->columns[k]);
    return hash;
}

bool side_row_has_key(const struct side_table *t, size_t row, const struct side_row_key *key)
{
    for (size_t k = 0; k < key->n; k++) {
        const struct text cell = side_table_cell(t, row, t->n_cells + k);
        if (!raw_text_equal(cell.s ? cell : raw_text_of(""), key->columns[k])) return false;
    }
    return true;
}

static uint64_t hash_of(const struct side_table *t, size_t row)
{
    struct side_row_key key;
    side_row_key_of(t, row, &key);
    return side_row_key_hash(&key);
}

static bool have_same_key(const struct side_table *t, size_t row, size_t other)
{
    struct side_row_key key;
    side_row_key_of(t, other, &key);
    return side_row_has_key(t, row, &key);
}

static enum status same_hash(const struct side_rows *rows, uint64_t hash, struct error *err)
{
    return error_set(err, ST_DATA, "side table joined on %s: two different keys have the same hash, %016llx",
                     rows->key_name, (unsigned long long)hash);
}

/* ---- one row for each key ---- */

/* Sorts key hashes with their rows by insertion. That is fast, since only the few keys that share a slot of the hash
 * directory are out of order. */
static void sort_keys(uint64_t *hashes, uint32_t *rows, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        uint64_t hash = hashes[i];
        uint32_t row = rows[i];
        size_t to = i;
        for (; to > 0 && hash_mix(hashes[to - 1]) > hash_mix(hash); to--) {
            hashes[to] = hashes[to - 1];
            rows[to] = rows[to - 1];
        }
        hashes[to] = hash;
        rows[to] = row;
    }
}

/* The state of a parallel counting sort of a side table's keys, by their slot in the hash directory. Each entry of
 * `directory` starts as the end position of its slot's keys, and is decremented for each key placed, so it finishes
 * as their start position. Threads place a slot's keys in any order, so a last step sorts them. */
struct indexing {
    const struct side_table *table;
    const struct side_rows *read;
    size_t n_slices, n_entries;
    unsigned bits;
    _Atomic uint32_t *directory;
    uint64_t *hashes;
    uint32_t *rows;
};

static enum status count_slice(void *indexing, UNUSED size_t thread, size_t i, UNUSED struct error *err)
{
    const struct indexing *x = indexing;
    const struct range rows = partition_part(x->read->n, i, x->n_slices);
    for (size_t row = rows.first; row < rows.end; row++) {
        const size_t entry = lookup_entry(hash_mix(hash_of(x->table, row)), x->bits);
        atomic_fetch_add_explicit(&x->directory[entry], 1, memory_order_relaxed);
    }
    return ST_OK;
}

static enum status place_slice(void *indexing, UNUSED size_t thread, size_t i, UNUSED struct error *err)
{
    const struct indexing *x = indexing;
    const struct range rows = partition_part(x->read->n, i, x->n_slices);
    for (size_t row = rows.first; row < rows.end; row++) {
        const uint64_t hash = hash_of(x->table, row);
        _Atomic uint32_t *entry = &x->directory[lookup_entry(hash_mix(hash), x->bits)];
        const uint32_t place = atomic_fetch_sub_explicit(entry, 1, memory_order_relaxed) - 1;
        x->hashes[place] = hash;
        x->rows[place] = (uint32_t)row;
    }
    return ST_OK;
}

static enum status sort_slice(void *indexing, UNUSED size_t thread, size_t i, struct error *err)
{
    const struct indexing *x = indexing;
    const struct range entries = partition_part(x->n_entries - 1, i, x->n_slices);
    const size_t first = x->directory[entries.first], end = x->directory[entries.end];
    sort_keys(x->hashes + first, x->rows + first, end - first);
    for (size_t k = first + 1; k < end; k++)
        if (x->hashes[k] == x->hashes[k - 1]) return same_hash(x->read, x->hashes[k], err);
    return ST_OK;
}

static enum status index_undated(struct side_table *t, const struct side_rows *read, struct arena *arena,
                                 struct error *err)
{
    const size_t n = read->n;
    struct indexing x = {t, read, n / SLICE_ROWS + 1, lookup_directory_size(n), .bits = lookup_bits(n)};
    ARENA_ARRAY(arena, x.directory, x.n_entries);
    ARENA_WITH(mem_array, arena, x.hashes, n + 1);
    ARENA_WITH(mem_array, arena, x.rows, n + 1);
    TRY(arena_status(arena, "side table", err));
    x.hashes[n] = x.rows[n] = 0;
    TRY(parallel_for(read->threads, x.n_slices, count_slice, &x, err));
    uint32_t *directory = (uint32_t *)x.directory;
    for (size_t i = 1; i < x.n_entries; i++) directory[i] += directory[i - 1];
    TRY(parallel_for(read->threads, x.n_slices, place_slice, &x, err));
    TRY(parallel_for(read->threads, x.n_slices, sort_slice, &x, err));
    t->keys = (struct lookup_keys){n, x.bits, directory, x.hashes};
    t->rows = x.rows;
    return ST_OK;
}

/* ---- dated rows ---- */

struct dated_row {
    uint64_t mixed; /* hash_mix() of the hash of the row's key */
    double time;
    uint32_t row;
};

static int by_key_and_time(const void *left, const void *right)
{
    const struct dated_row *a = left, *b = right;
    if (a->mixed != b->mixed) return a->mixed < b->mixed ? -1 : 1;
    return (a->time > b->time) - (a->time < b->time);
}

static bool begins_key(const struct dated_row *sorted, size_t place)
{
    return !place || sorted[place].mixed != sorted[place - 1].mixed;
}

static enum status count_keys(const struct side_table *t, const struct side_rows *read, const struct dated_row *sorted,
                              size_t *n_keys, struct error *err)
{
    *n_keys = 0;
    for (size_t place = 0; place < read->n; place++) {
        size_t row = sorted[place].row;
        if (begins_key(sorted, place))
            ++*n_keys;
        else if (!have_same_key(t, row, sorted[place - 1].row))
            return same_hash(read, hash_of(t, row), err);
    }
    return ST_OK;
}

static enum status index_sorted(struct side_table *t, const struct side_rows *read, const struct dated_row *sorted,
                                struct arena *arena, struct error *err)
{
    size_t n_keys, key = 0;
    TRY(count_keys(t, read, sorted, &n_keys, err));
    size_t entries = lookup_directory_size(n_keys);
    unsigned bits = lookup_bits(n_keys);
    uint32_t *directory, *first, *rows;
    uint64_t *hashes;
    double *times;
    ARENA_ARRAY(arena, directory, entries);
    ARENA_ARRAY(arena, hashes, n_keys + 1);
    ARENA_ARRAY(arena, first, n_keys + 1);
    ARENA_ARRAY(arena, rows, read->n + 1);
    ARENA_ARRAY(arena, times, read->n + 1);
    TRY(arena_status(arena, "side table", err));
    for (uint32_t place = 0; place < read->n; place++) {
        rows[place] = sorted[place].row;
        times[place] = sorted[place].time;
        if (!begins_key(sorted, place)) continue;
        directory[lookup_entry(sorted[place].mixed, bits) + 1]++;
        hashes[key] = hash_of(t, rows[place]);
        first[key++] = place;
    }
    assert(key == n_keys);
    first[n_keys] = (uint32_t)read->n;
    for (size_t i = 1; i < entries; i++) directory[i] += directory[i - 1];
    t->keys = (struct lookup_keys){n_keys, bits, directory, hashes};
    t->rows = rows;
    t->first = first;
    t->times = times;
    return ST_OK;
}

static enum status index_dated(struct side_table *t, const struct side_rows *read, struct arena *arena,
                               struct error *err)
{
    struct dated_row *sorted = mem_array(read->n + 1, sizeof *sorted);
    if (!sorted) return mem_error(err, "side table", read->n * sizeof *sorted);
    for (uint32_t row = 0; row < read->n; row++)
        sorted[row] = (struct dated_row){hash_mix(hash_of(t, row)), read->times[row], row};
    qsort(sorted, read->n, sizeof *sorted, by_key_and_time);
    enum status st = index_sorted(t, read, sorted, arena, err);
    mem_free(sorted);
    return st;
}

enum status side_index_make(struct side_table *t, const struct side_rows *rows, struct arena *arena, struct error *err)
{
    t->n_rows = rows->n;
    return rows->is_dated ? index_dated(t, rows, arena, err) : index_undated(t, rows, arena, err);
}
