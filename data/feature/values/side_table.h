/* A side table in memory, as training, export and scoring read it. raw_join builds one from the table's files, and
 * scoring finds one in a bundle. It never changes, so any thread may read it. In a *dated* table, a key has several
 * rows, each of which is valid from some time on.
 *
 *   keys     the hashes of the distinct keys
 *   first    [keys + 1] of a dated table: the place of each key's first row
 *   times    [rows] of a dated table: the time at each place, rising within a key
 *   offsets  [rows * stride + 1] where each cell begins in `bytes`, row after row
 *   bytes    the texts of the cells
 *
 * A row's *place* is its index when the rows are sorted like `keys`, and then by time. A bundle stores its rows in
 * that order. raw_join leaves them in the order of the files, because sorting them would take a second copy of the
 * text.
 *
 * In a published version, updates lie on top of the table as *layers*, which are tables themselves. A key has the rows
 * of the newest layer that contains it. Row numbers run through all layers, beginning with the oldest. */
#ifndef MTPS_DATA_FEATURE_VALUES_SIDE_TABLE_H
#define MTPS_DATA_FEATURE_VALUES_SIDE_TABLE_H

#include <math.h>

#include "common/base/containers/lookup_keys.h"
#include "common/base/hash.h"
#include "data/feature/values/side_key.h"

struct side_table {
    struct lookup_keys keys;
    const uint32_t *first; /* where each key's rows begin in `times`; NULL: one row per key, without times */
    const double *times;   /* [n_rows] the rows' times in Unix seconds, in the order of key and time */
    size_t n_rows;
    const uint32_t *rows; /* [n_rows] the rows in the order of key and time; NULL: they are stored in that order */
    size_t n_cells;       /* cells in a row */
    size_t stride;        /* the cells stored per row: n_cells, and any that the table's builder adds */
    bool is_narrow;       /* the offsets are uint32_t instead of uint64_t */
    const void *offsets;
    const char *bytes;
    size_t n_bytes;
    const struct side_table *newer; /* a table of newer rows, which replace this one's rows of the same key; or NULL */
};

/* Hashes a key's text, as side_key() gives it, into the value that the table's `keys` hold. */
static inline uint64_t side_table_hash(struct text key)
{
    return hash_id(key.s, key.n);
}

/* Returns the value that checkpoints and bundles store to remember that an item was erased. `hash` is the item's
 * side_table_hash(). It is hashed again, so that the result does not equal the key of any row. */
static inline uint64_t side_table_erased_mark(uint64_t hash)
{
    return hash_pair(hash, hash);
}

/* The hash of a key's columns up to column k, given the hash of those before it. */
static inline uint64_t side_table_hash_next(uint64_t before, size_t k, struct text column)
{
    return k ? hash_pair(before, side_table_hash(column)) : side_table_hash(column);
}

static inline size_t side_table_row(const struct side_table *t, size_t place)
{
    return t->rows ? t->rows[place] : place;
}

static inline bool side_table_is_dated(const struct side_table *t)
{
    return t->first != NULL;
}

/* The result of a lookup in a side table. Looking the same key up at any time with after < time <= until gives the
 * same row. */
struct side_match {
    size_t row; /* SIZE_MAX if no row matches */
    double after, until;
};

/* Finds a key's latest row before this time. A row of the very same time does not count,
 * since it may hold an outcome of that moment. The search stays inside the table whatever
 * `first` says, because a file may be opened without checks. */
static inline struct side_match side_table_before(const struct side_table *t, size_t key, double time)
{
    struct side_match match = {SIZE_MAX, -INFINITY, INFINITY};
    size_t low = t->first[key], high = t->first[key + 1];
    if (high > t->n_rows) return match;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (t->times[middle] < time) {
            match.after = t->times[middle];
            low = middle + 1;
        } else {
            match.until = t->times[middle];
            high = middle;
        }
    }
    if (low > t->first[key]) match.row = side_table_row(t, low - 1);
    return match;
}

/* Finds the row for the key with this index in t->keys, which may be SIZE_MAX. Only a dated table reads `time`:
 * INFINITY finds the key's latest row, and NaN finds none. */
static inline struct side_match side_table_match(const struct side_table *t, size_t key, double time)
{
    if (key != SIZE_MAX && side_table_is_dated(t)) return side_table_before(t, key, time);
    size_t row = key == SIZE_MAX ? SIZE_MAX : side_table_row(t, key);
    return (struct side_match){row, -INFINITY, INFINITY};
}

/* Finds the row for the key with this hash, in the table and its `newer` ones. `time` is read as in
 * side_table_match(). */
static inline struct side_match side_table_find_hash(const struct side_table *t, uint64_t hash, double time)
{
    struct side_match match = side_table_match(t, lookup_find(&t->keys, hash), time);
    for (size_t before = 0; t->newer; t = t->newer) {
        size_t key = lookup_find(&t->newer->keys, hash);
        before += t->n_rows;
        if (key == SIZE_MAX) continue;
        match = side_table_match(t->newer, key, time);
        if (match.row != SIZE_MAX) match.row += before;
    }
    return match;
}

/* Finds the row for the key whose n columns match these texts, in the table and its `newer` ones. `time` is read as
 * in side_table_match(). */
static inline struct side_match side_table_find(const struct side_table *t, const struct values_cfg *values,
                                                const struct text *texts, size_t n, double time)
{
    char buf[VALUES_ID];
    uint64_t hash = 0;
    for (size_t k = 0; k < n; k++) hash = side_table_hash_next(hash, k, side_key(values, texts[k], buf));
    return side_table_find_hash(t, hash, time);
}

/* Counts the rows of the table and all its `newer` ones, including rows that those replace. */
static inline size_t side_table_all_rows(const struct side_table *t)
{
    size_t n = 0;
    for (; t; t = t->newer) n += t->n_rows;
    return n;
}

static inline uint64_t side_table_offset(const struct side_table *t, size_t i)
{
    return t->is_narrow ? ((const uint32_t *)t->offsets)[i] : ((const uint64_t *)t->offsets)[i];
}

/* Returns the text of a cell, or {NULL, 0} for the row SIZE_MAX. Offsets that point outside the table give that too,
 * because a file may be opened without checks. */
static inline struct text side_table_cell(const struct side_table *t, size_t row, size_t cell)
{
    if (row == SIZE_MAX) return (struct text){NULL, 0};
    for (; t->newer && row >= t->n_rows; t = t->newer) row -= t->n_rows;
    size_t i = row * t->stride + cell;
    uint64_t begin = side_table_offset(t, i), end = side_table_offset(t, i + 1);
    if (begin > end || end > t->n_bytes) return (struct text){NULL, 0};
    return (struct text){t->bytes + begin, (size_t)(end - begin)};
}

#endif
