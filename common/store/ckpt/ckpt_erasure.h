/* What a checkpoint says about the ids that `mtps forget` has erased from it (docs/serve/erasing.md). It
 * holds neither those ids nor their keys. The checkpoint's state must have been read. */
#ifndef MTPS_STORE_CKPT_CKPT_ERASURE_H
#define MTPS_STORE_CKPT_CKPT_ERASURE_H

#include "common/store/ckpt/ckpt.h"

#define CKPT_ERASURE_ARRAY "erasure"

/* What the newest `mtps forget` has erased from a checkpoint. It is stored as three numbers. */
struct ckpt_erasure {
    /* A number that identifies the `mtps forget` command; 0 if there was none. In a followed job it is the number of
     * the command's record in the journal. */
    uint64_t mark;
    uint64_t rows, groups; /* the embedding rows and the states of counters that the erasure removed */
};
struct ckpt_erasure ckpt_last_erasure(struct ckpt *c);
/* Returns the checkpoint array that stores an erasure. It borrows `e`. */
struct named_array ckpt_erasure_array(struct ckpt_erasure *e);

/* The ids that `mtps forget` has erased. Checkpoints list them because the data may still have their rows, which
 * must not be counted again. The arrays are borrowed from the checkpoint. */
struct erased_ids {
    const uint64_t *fingerprints; /* [n] the ids' hashes, from erased_id_fingerprint(); sorted */
    size_t n;
    /* [n] For each erased id, the time after which its data rows are new, and count again. NULL: it is INFINITY for
     * all. */
    const double *until;
    /* [n_rows] Hashes of the data rows that the erased ids had when they were erased
     * (data/prepared/rows/erased_rows.h). In a log without times, only these can tell an id's old rows from new
     * ones. rows[0] identifies the columns that are hashed, and the rest is sorted. Each erased id has the entry
     * erased_listing(id), and for each of its old rows an entry of that value plus the row's 16-bit hash. */
    const uint64_t *rows;
    size_t n_rows;
};
/* The mask that cuts the hash of an erased user's data row to 16 bits. The hash is short for privacy: an attacker
 * who hashes the user with every item, to learn which ones that user had, gets mostly false matches. */
enum { ERASED_ROW_CODES = 0xffff };
static inline uint64_t erased_listing(uint64_t fingerprint)
{
    return fingerprint & ~(uint64_t)ERASED_ROW_CODES;
}
bool erased_is_listed(const struct erased_ids *ids, uint64_t kind, uint64_t fingerprint);

struct erased_ids ckpt_erased_ids(struct ckpt *c);
/* ckpt_erased_arrays() fills `out` with the arrays in which a checkpoint stores the erased ids, and returns their
 * number. ids.until must not be NULL. */
enum { CKPT_ERASED_ARRAYS = 3 };
size_t ckpt_erased_arrays(struct erased_ids ids, struct named_array out[CKPT_ERASED_ARRAYS]);
/* Returns the time after which the data rows of an erased id are taken for new ones, and are used again. NaN if the
 * id is not erased. */
double erased_until(const struct erased_ids *ids, uint64_t fingerprint);
/* Returns the fingerprint of an erased id. id_hash is hash_id() of the id's text. */
uint64_t erased_id_fingerprint(const char *column, uint64_t id_hash);
/* Whether a struct erased_ids lists this id, with any time. */
bool erased_lists_id(const void *erased_ids, const char *column, uint64_t id_hash);

/* Sorts hashes and drops repeated ones. Returns how many are left. */
size_t erased_sort(uint64_t *hashes, size_t n);
bool erased_has(const uint64_t *sorted, size_t n, uint64_t hash);

#endif
