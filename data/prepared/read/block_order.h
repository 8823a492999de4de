/* An order in which to read all selected rows of a data set, as a sequence of *pieces*. A piece is a block of
 * BLOCK_ROWS rows, or one of the 2, 4, 8 ... parts into which a block is split. The parts are interleaved: with 4
 * parts, each gets one row out of every 4 consecutive ones. Which of the 4 is random, because a log's labels may
 * repeat with the same period. */
#ifndef MTPS_DATA_PREPARED_READ_BLOCK_ORDER_H
#define MTPS_DATA_PREPARED_READ_BLOCK_ORDER_H

#include "common/base/partition.h"
#include "data/prepared/dataset_impl.h"

struct block_piece {
    uint32_t block;
    uint16_t part, log2_parts;
};

/* An order of the selected rows, as a sequence of *pieces*: blocks of BLOCK_ROWS rows, or interleaved parts of
 * blocks. A zeroed one is empty. */
struct block_order {
    size_t n;
    struct block_piece *pieces; /* [n] */
    uint64_t *before;           /* [n + 1] rows in the pieces that come earlier */
    uint64_t salt;              /* seeds which rows of a block go to which of its parts */
    /* [n] For each piece, the indexes within it of the rows that block_order_remove() has left, or NULL if it has
     * left all or none. The array itself is NULL until that function is first called. */
    uint16_t **left;
    uint32_t *blocks; /* scratch for the shuffled block numbers */
    size_t max_pieces, max_before, max_blocks;
};
void block_order_close(struct block_order *o);

/* Empties the order of rows, and makes room for n pieces (blocks, or parts of blocks). */
enum status block_order_begin(struct block_order *o, size_t n, uint64_t salt, struct error *err) MUST_USE;
void block_order_add(const struct dataset *d, struct block_order *o, struct block_piece piece);
/* Makes `o` a random permutation of the data set's whole blocks of rows. */
enum status block_order_shuffle(const struct dataset *d, uint64_t seed, uint64_t epoch, struct block_order *o,
                                struct error *err) MUST_USE;
/* Removes the rows at these positions from the order, or only those of them that `which` marks. Later rows move up. */
enum status block_order_remove(struct block_order *o, struct range positions, const bool *which, struct arena *arena,
                               struct error *err) MUST_USE;

/* The index in o->pieces of the block, or part of one, that has the row at this position. With o NULL, the rows are
 * in the order of the files, and the result is a block's index. */
size_t block_order_find(const struct dataset *d, const struct block_order *o, uint64_t position);
/* Whether o->pieces[p] has all selected rows of its block, and not just a part. */
static inline bool block_order_is_whole(const struct block_order *o, size_t p)
{
    return !o->pieces[p].log2_parts && !(o->left && o->left[p]);
}
/* For positions in the order that lie within o->pieces[p], gives the ascending indexes of their rows among the
 * selected rows of that piece's block. */
void block_order_indexes(const struct dataset *d, const struct block_order *o, size_t p, struct range positions,
                         uint32_t *out);
/* Sets out[i] to the position in file order of the row that `o` has at position first + i. */
void block_order_positions(const struct dataset *d, const struct block_order *o, uint64_t first, uint64_t end,
                           uint32_t *out);

static inline uint64_t block_rows(const struct dataset *d, size_t block)
{
    return d->before[block + 1] - d->before[block];
}

#endif
