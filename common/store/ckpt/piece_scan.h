/* Chooses the pieces of a list that a reader needs, and reads them in runs. The disk is
 * asked for later runs in advance, so that it works while the caller does. Internal to
 * common/store. One thread owns a scan. */
#ifndef MTPS_STORE_CKPT_PIECE_SCAN_H
#define MTPS_STORE_CKPT_PIECE_SCAN_H

#include "common/store/ckpt/indexed_file.h"

struct piece_cursor {
    struct range pieces;  /* the pieces that are still to come */
    const uint64_t *keys; /* the wanted keys, for which pieces are chosen; NULL: all pieces */
    size_t n_keys;
};

/* A scan of one list of rows. The caller sets all fields, and gives both cursors the same value. */
struct piece_scan {
    struct indexed_file *file;
    const struct row_list *list;
    unsigned columns;  /* a bit for each column to read; that of the keys must be set */
    size_t run_pieces; /* the most pieces that the buffers can take */
    struct piece_cursor read, prefetched;
};

/* Reads the next run into buffers[column]. *rows are its rows in the list, and are empty
 * at the end. A run may have pieces that were not asked for. */
enum status piece_scan_next(struct piece_scan *s, void *const *buffers, struct range *rows, struct error *err) MUST_USE;

/* The number of keys at the front of keys[n] that come before `key`. All are in
 * (bucket, key) order. It is fastest when that number is small. */
size_t piece_keys_before(const uint64_t *keys, size_t n, uint64_t key);

#endif
