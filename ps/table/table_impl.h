/* Inside of a table: shared by the files of tables and cuts alone. */
#ifndef MTPS_PS_TABLE_TABLE_IMPL_H
#define MTPS_PS_TABLE_TABLE_IMPL_H

#include "common/base/rng.h"
#include "ps/table/removals.h"
#include "ps/table/table.h"

enum {
    /* Rows of slab block 0; block b has twice as many as b - 1, up to the largest size. */
    FIRST_BLOCK_LOG2 = 6,
    LARGEST_BLOCK_LOG2 = 16,
    N_GROWING = LARGEST_BLOCK_LOG2 - FIRST_BLOCK_LOG2 + 1
};

struct slot {
    uint32_t
        hash; /* lower half of the key's hash: tells the slot's home, and most other keys */
    uint32_t row; /* number of the row + 1; 0 = free */
};

/* Of the index. */
struct part {
    struct slot *slots;
    uint32_t n_slots, n_rows;
};

struct table {
    char *name;
    size_t dim, n_state;
    bool bf16;
    size_t n_values; /* floats that weights and state take */
    uint64_t rounding;
    float initial_state;
    struct init_cfg init;
    struct rng rng;

    struct range buckets;
    struct part *parts; /* one for all buckets, or one for each */
    size_t n_parts;
    uint64_t max_rows;
    bool over; /* a bucket may have more than its share of max_rows */

    size_t n_rows, most_rows; /* now, and at most: memory behind them is not in use */
    size_t stride;            /* bytes of a row */
    unsigned char **blocks;
    size_t n_blocks, max_blocks;

    struct cut *cut;   /* being saved, or NULL */
    uint32_t n_cuts;   /* number of the newest */
    uint32_t *removed; /* places of rows removed since the cut */
    size_t n_removed, max_removed;
    struct removals removals;
};

/* Blocks 0 .. b-1 that grow hold 2^(b+k) - 2^k rows, k = FIRST_BLOCK_LOG2: the top bit of
 * number + 2^k names the block. Behind them, all are alike. */
static inline struct row *block_row(unsigned char *const *blocks, size_t stride,
                                    size_t number)
{
    size_t x = number + ((size_t)1 << FIRST_BLOCK_LOG2);
    if (x >> (LARGEST_BLOCK_LOG2 + 1)) {
        size_t block = N_GROWING - 2 + (x >> LARGEST_BLOCK_LOG2);
        size_t at = x & (((size_t)1 << LARGEST_BLOCK_LOG2) - 1);
        return (struct row *)(void *)(blocks[block] + at * stride);
    }
    size_t top = 63 - (size_t)__builtin_clzll(x);
    size_t place = x - ((size_t)1 << top);
    return (struct row *)(void *)(blocks[top - FIRST_BLOCK_LOG2] + place * stride);
}

static inline struct part *part_of(const struct table *t, uint64_t hash)
{
    return &t->parts[t->n_parts == 1 ? 0 : (hash >> 54) - t->buckets.first];
}

/* Rows that a bucket may have. */
static inline uint64_t bucket_limit(const struct table *t, size_t bucket)
{
    struct range r = partition_part(t->max_rows, bucket, N_BUCKETS);
    return r.end - r.first;
}

/* Where each bucket has a part: empty ones for those of a wider range. */
enum status table_add_parts(struct table *t, struct range buckets,
                            struct error *err) MUST_USE;

/* Gives back memory that removed rows have left, of one part of the index and of the slab. */
enum status table_shrink(struct table *t, struct part *p, struct error *err) MUST_USE;

/* After a cut: rows move to the places of those removed meanwhile. */
void table_fill_removed(struct table *t);

/* Before the owner changes a row: its values go to the cut unless they are there. */
void cut_keep(struct cut *c, struct row *r);
/* A row that is younger than the cut. */
void cut_pass(const struct cut *c, struct row *r);

#endif
