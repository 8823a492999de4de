/* Remembers the keys of a side table whose rows its filter `where` has dropped.
 *
 * With `replace`, a key's row comes from the last file that has the key. If `where` drops that row, the key has
 * none. The files are read from the last to the first, so such a key must not get an older row from a file that is
 * read later. */
#ifndef MTPS_DATA_RAW_JOIN_DROPPED_KEYS_H
#define MTPS_DATA_RAW_JOIN_DROPPED_KEYS_H

#include "common/base/containers/sets.h"
#include "common/base/mem.h"

/* The keys of a side table whose rows its filter `where` has dropped. A zeroed struct is empty. Files are identified
 * by the pointer that raw_reader_file() returns. */
struct dropped_keys {
    uint64_t n_harmless; /* how many more rows that fail `where` are exempt from hiding older rows */
    struct key_set hashes;
    const char *file;   /* the file in which `where` has last dropped a row */
    size_t n_of_others; /* hashes[0..n_of_others) were dropped in files other than `file` */
};

static inline enum status dropped_keys_add(struct dropped_keys *d, const char *file, uint64_t hash, struct error *err)
{
    if (d->n_harmless) {
        d->n_harmless--;
        return ST_OK;
    }
    if (file != d->file) d->n_of_others = d->hashes.n;
    d->file = file;
    if (key_set_add(&d->hashes, hash) != SET_NONE) return ST_OK;
    return mem_error(err, "keys of a side table", d->hashes.n * sizeof hash);
}

/* Whether this key's row in `file` must be ignored, because `where` has dropped the key's row in another, newer
 * file. A dropped row of the same file does not count, so that `where` can choose among a key's rows there. */
static inline bool dropped_keys_hide(const struct dropped_keys *d, const char *file, uint64_t hash)
{
    const uint32_t at = key_set_find(&d->hashes, hash);
    return at != SET_NONE && (file != d->file || at < d->n_of_others);
}

#endif
