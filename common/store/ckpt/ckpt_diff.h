/* What changed in the rows of a table from one checkpoint to another. */
#ifndef MTPS_STORE_CKPT_CKPT_DIFF_H
#define MTPS_STORE_CKPT_CKPT_DIFF_H

#include "common/store/ckpt/ckpt.h"

enum { CKPT_LARGEST = 3 };

struct ckpt_moved {
    uint64_t key;
    double distance; /* length of the difference of its weights */
};

struct ckpt_changes {
    uint64_t added, removed, changed; /* rows; changed: pushed, or with other weights */
    double squares;                   /* sum over the weights of the changed ones */
    struct ckpt_moved largest[CKPT_LARGEST]; /* that moved most, the farthest first */
    size_t n_largest;
};

/* Tables of the same dim, of checkpoints whose hashes are compared. In all threads. */
enum status ckpt_diff_rows(struct ckpt *a, size_t table_a, struct ckpt *b, size_t table_b,
                           struct ckpt_changes *out, struct error *err) MUST_USE;

#endif
