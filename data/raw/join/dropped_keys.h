/* With `replace`, the last file gives a key's row, and `where` judges that row. The files are read from the
 * last to the first, so a key that `where` has dropped must not be taken from a file that is read later. */
#ifndef MTPS_DATA_RAW_JOIN_DROPPED_KEYS_H
#define MTPS_DATA_RAW_JOIN_DROPPED_KEYS_H

#include "common/base/containers/sets.h"
#include "common/base/mem.h"

/* The keys whose rows `where` has dropped. A zeroed struct is empty. A `file` is that of raw_reader_file(). */
struct dropped_keys {
    uint64_t n_harmless; /* so many more dropped rows do not hide their keys in other files (replace_rule.h) */
    struct key_set hashes;
    const char *file;   /* the file of the last dropped key */
    size_t n_of_others; /* the first so many of `hashes` come from other files than `file` */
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

/* Whether `where` has dropped this key's row in another file, which hides its row in this file too. Within one file,
 * `where` may choose among the rows of a key. */
static inline bool dropped_keys_hide(const struct dropped_keys *d, const char *file, uint64_t hash)
{
    const uint32_t at = key_set_find(&d->hashes, hash);
    return at != SET_NONE && (file != d->file || at < d->n_of_others);
}

#endif
