/* What a checkpoint says about the ids that `mtps forget` has erased from it (docs/erasing.md). It
 * holds neither those ids nor their keys. The checkpoint's state must have been read. */
#ifndef MTPS_STORE_CKPT_CKPT_ERASURE_H
#define MTPS_STORE_CKPT_CKPT_ERASURE_H

#include "common/store/ckpt/ckpt.h"

#define CKPT_ERASURE_ARRAY "erasure"
#define CKPT_ERASED_IDS_ARRAY "erased_ids"

/* The newest erasure. It is stored as three numbers. */
struct ckpt_erasure {
    /* Names it; 0: there was none. In a followed job it is the number of its record. */
    uint64_t mark;
    uint64_t rows,
        groups; /* the embedding rows and the states of counters that it removed */
};
struct ckpt_erasure ckpt_last_erasure(struct ckpt *c);
/* The array that stores it, which borrows `e`. */
struct named_array ckpt_erasure_array(struct ckpt_erasure *e);

/* The counters of a finished run are computed from its files, so its checkpoints list the ids that
 * must not be counted. The fingerprints are sorted, and borrowed from the checkpoint. */
struct erased_ids {
    const uint64_t *fingerprints;
    size_t n;
};
struct erased_ids ckpt_erased_ids(struct ckpt *c);
/* id_hash is hash_id() of the id's text. */
uint64_t erased_id_fingerprint(const char *column, uint64_t id_hash);

/* Sorts hashes and drops repeated ones. Returns how many are left. */
size_t erased_sort(uint64_t *hashes, size_t n);
bool erased_has(const uint64_t *sorted, size_t n, uint64_t hash);

#endif
