/* Lookups in a large table of a mapped bundle, which need not fit in memory. They touch one page of
 * keys and the pages of the row, and check each when it is first used (pieces.h).
 *
 *   table/NAME/index   [2^c + 1]  a directory (lookup_keys.h) that is small enough to stay in memory
 *   frequent/NAME/...             index, keys, rows and scales of a copy of the most frequent rows
 *
 * A key is looked for among the frequent rows first, so that these few pages answer most requests.
 * Only lookup.c calls these functions, from any thread. */
#ifndef MTPS_SERVE_INFER_PAGED_H
#define MTPS_SERVE_INFER_PAGED_H

#include "serve/infer/pieces.h"

/* Embedding rows of a mapped file, in the order of hash_mix(key). */
struct paged_rows {
    size_t n;
    unsigned bits; /* how many top bits of a key's hash select one of the index's 2^bits + 1 entries */
    const uint32_t *index;
    const struct bundle_pieces *keys, *rows;
    const struct bundle_pieces *scales, *removed; /* each is NULL if the table lacks that section */
};

/* All rows of a large embedding table, and the copy of its frequent ones. Both are empty for a table that was
 * verified whole when its file was opened. */
struct paged_table {
    struct paged_rows all, frequent;
};

/* Added to the number of a row that was found in its file's copy of the frequent rows. */
#define PAGED_FREQUENT (SIZE_MAX / 2 + 1)

struct lookup;
struct lookup_request;
/* Prepares an embedding table for look-ups that verify each page on first use, by filling l->paged. It does nothing
 * if the whole table was verified when the bundle was opened. The caller has filled the rest of *l. Returns ST_DATA,
 * with the section's name, if a section of the table has the wrong shape. */
enum status paged_open(const struct bundle *b, const char *name, struct lookup *l, struct error *err) MUST_USE;
/* Finds the keys' row numbers as lookup_places() does, for the requests whose table lookup_is_paged(). It skips the
 * others. */
struct piece_damage paged_places(const struct lookup_request *requests, size_t n);

#endif
