/* The layout of a table, shared only by the files of this folder. Rows live in a slab of
 * blocks, and an open-addressing index finds them by key. */
#ifndef MTPS_PS_TABLE_TABLE_IMPL_H
#define MTPS_PS_TABLE_TABLE_IMPL_H

#include "common/base/rng.h"
#include "ps/table/changes.h"
#include "ps/table/removals.h"
#include "ps/table/spill.h"
#include "ps/table/table.h"

enum {
    /* A table's rows are allocated in blocks. The first has 2^FIRST_BLOCK_LOG2 rows, and each further one has twice
     * as many as the one before, up to 2^LARGEST_BLOCK_LOG2. */
    FIRST_BLOCK_LOG2 = 6,
    LARGEST_BLOCK_LOG2 = 10,
    N_GROWING = LARGEST_BLOCK_LOG2 - FIRST_BLOCK_LOG2 + 1,
    SLOT_WINDOW = 8 /* slots that a search compares at once */
};

struct index_slot {
    uint32_t
        /* The lower 32 bits of the key's hash. They give the slot at which a search for the key starts, and let it
         * skip most other keys without reading their rows. */
        hash;
    uint32_t row; /* number of the row + 1; 0 = free */
};

/* One open-addressing hash table from keys to row numbers. An embedding table's index has one of these, or one for
 * each hash range of keys. */
struct index_part {
    struct index_slot *slots; /* has SLOT_WINDOW - 1 free slots of padding, which a search may read */
    uint32_t n_slots, n_rows;
};

/* One shard of an embedding table. The fields that every step reads come first, and fill two cache lines. */
struct table {
    size_t dim, n_state;
    size_t n_values; /* floats that a row's weights and optimiser state take */
    size_t stride;   /* bytes of a row */
    unsigned char **blocks;
    struct index_part *parts; /* the index: one hash table, or one for each bucket (hash range of keys) */
    size_t n_parts;
    struct range buckets;
    uint64_t moves;            /* changes whenever pointers to rows become invalid (table_moves()) */
    struct snapshot *snapshot; /* the snapshot that is being saved, or NULL */
    bool bf16;
    bool limited; /* the table is limited by max_rows or by a budget of bytes */
    bool over;    /* eviction is due: a hash range of keys may exceed its share of max_rows */
    float initial_state;
    uint64_t max_rows;
    size_t n_rows, most_rows; /* the current number and its peak */
    uint64_t history;         /* hash of all insertions and removals; equal ones mean equal row numbers */

    size_t n_blocks, max_blocks;
    struct heap *heap; /* the allocator of the rows' blocks and the index's slots */
    struct init_cfg init;
    struct rng rng;
    uint64_t rounding;
    char *name;

    struct table *copies; /* copies of rows from before their first update, to restore them; or NULL */
    bool holds_copies;

    struct spill spill;
    uint32_t *removed; /* rows removed while the table is being saved; other rows fill their gaps afterwards */
    size_t n_removed, max_removed;
    struct removals removals;
    struct changed_keys changes;
    struct heap own_heap[]; /* has one element if the table was given no heap */
};

/* Returns the row with this number in a slab. The growing blocks 0 .. b-1 hold 2^(b+k) - 2^k rows, where k is
 * FIRST_BLOCK_LOG2, so the top bit of number + 2^k gives the block. All later blocks have the largest size. */
static inline struct row *block_row(unsigned char *const *blocks, size_t stride, size_t number)
{
    size_t x = number + ((size_t)1 << FIRST_BLOCK_LOG2);
    size_t top = 63 - (size_t)__builtin_clzll(x);
    top = top < LARGEST_BLOCK_LOG2 ? top : LARGEST_BLOCK_LOG2;
    size_t block = (x >> top) + top - (FIRST_BLOCK_LOG2 + 1);
    return (struct row *)(void *)(blocks[block] + (x & (((size_t)1 << top) - 1)) * stride);
}

static inline struct index_part *part_of(const struct table *t, uint64_t hash)
{
    return &t->parts[t->n_parts == 1 ? 0 : (hash >> 54) - t->buckets.first];
}

/* Returns the share of max_rows that one bucket (a hash range of keys) may hold. */
static inline uint64_t bucket_limit(const struct table *t, size_t bucket)
{
    struct range r = partition_part(t->max_rows, bucket, N_BUCKETS);
    return r.end - r.first;
}

/* Extends the hash index to a wider range of buckets, by adding empty hash tables. The index must have one hash
 * table for each bucket. */
enum status table_add_parts(struct table *t, struct range buckets, struct error *err) MUST_USE;

/* Releases the memory that removed rows leave unused in one hash table of the index, and in the blocks of rows. */
enum status table_shrink(struct table *t, struct index_part *p, struct error *err) MUST_USE;

/* Removes all rows but keeps their memory, without noting their keys as removed. No snapshot may be active. */
void table_drop_rows(struct table *t);

/* Fills the gaps left by the rows that were removed during a snapshot. */
void table_fill_removed(struct table *t);

/* The number of a row that is in the index. */
uint32_t table_row_number(const struct table *t, const struct row *r);

/* Copies those of rows[n] that the snapshot still needs; some may be NULL. The updating thread calls it before it
 * changes them. */
void snapshot_preserve(struct snapshot *s, size_t n, struct row *const *rows);

#endif
