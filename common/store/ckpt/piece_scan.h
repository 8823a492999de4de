/* Reads the embedding rows that a reader needs from a checkpoint's file. It chooses *pieces* of PIECE_ROWS rows, and
 * reads *runs* of consecutive pieces. The disk is asked for later runs in advance, so that it works while the caller
 * does. Internal to common/store. One thread owns a scan. */
#ifndef MTPS_STORE_CKPT_PIECE_SCAN_H
#define MTPS_STORE_CKPT_PIECE_SCAN_H

#include "common/store/ckpt/indexed_file.h"

struct piece_cursor {
    struct range pieces;  /* the pieces, of PIECE_ROWS rows each, that are still to come */
    const uint64_t *keys; /* the wanted keys: only pieces that may have one are read; NULL: all pieces */
    size_t n_keys;
};

/* A scan of one table's rows in a checkpoint's file. The caller sets all fields. The two cursors, `read` and
 * `prefetched`, must start out equal. */
struct piece_scan {
    struct indexed_file *file;
    const struct row_list *list;
    unsigned columns;  /* a bit for each column to read; that of the keys must be set */
    size_t run_pieces; /* the most pieces, of PIECE_ROWS rows each, that the caller's buffers can take */
    struct piece_cursor read, prefetched;
};

/* Reads the next consecutive rows into buffers[column]. *rows is their range in s->list, and is empty at the end.
 * They may include rows that were not asked for. */
enum status piece_scan_next(struct piece_scan *s, void *const *buffers, struct range *rows, struct error *err) MUST_USE;

/* The number of keys at the front of keys[n] that come before `key`. All are sorted by hash bucket (partition.h),
 * and then by key. It is fastest when that number is small. */
size_t piece_keys_before(const uint64_t *keys, size_t n, uint64_t key);

#endif
