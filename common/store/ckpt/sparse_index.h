/* The index at the end of a checkpoint's file of embedding rows: where the values of each *piece* of PIECE_ROWS rows
 * lie, and their checksums. It lets a reader fetch and verify a few rows without the HDF5 library. Internal to
 * common/store. docs/spec/checkpoint-format.md has the layout. */
#ifndef MTPS_STORE_CKPT_SPARSE_INDEX_H
#define MTPS_STORE_CKPT_SPARSE_INDEX_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/partition.h"
#include "common/base/status.h"

enum {
    PIECE_ROWS = 256,
    LIST_COLUMNS = 6 /* keys, last_step, count, weights and two arrays of optimiser state */
};

/* The positions of the last words of a file's index: its number of lists, the checksum of the bytes that hold no
 * rows, its length, and the magic number. */
enum { TAIL_LISTS, TAIL_REST_CHECK, TAIL_LENGTH, TAIL_MAGIC, TAIL_WORDS };
#define SPARSE_INDEX_MAGIC UINT64_C(0x315844495350544d) /* "MTPSIDX1" */

/* The rows of one table in a file, or the keys that were removed from it. Column 0 has the keys. Each column is
 * stored in HDF5 chunks, and checksummed in pieces of PIECE_ROWS rows. No piece lies in two chunks. */
struct row_list {
    size_t rows, n_columns, chunk_rows, n_pieces;
    /* The rows are checksummed in pieces of PIECE_ROWS, which are numbered through the whole file. This is the
     * number of this list's first piece. */
    size_t first_piece;
    const uint64_t *widths;  /* [n_columns] bytes of a row */
    const uint64_t *offsets; /* [chunks, n_columns] the file offset of each column in each HDF5 chunk */
    const uint64_t *pieces;  /* [n_pieces, 1 + n_columns] every PIECE_ROWS rows' first key and checksums */
};

struct sparse_index {
    struct row_list *lists;
    size_t n_lists, n_pieces;
    uint64_t offset;     /* where the index begins in the file */
    uint64_t rest_check; /* the checksum of the bytes before the index that hold no rows */
};

/* Parses the index of a file of embedding rows, and borrows its words. ST_NOINPUT unless it is well-formed, and all
 * rows lie before `offset`, where the index begins. The path is for messages. */
enum status sparse_index_parse(const uint64_t *words, size_t n, uint64_t offset, const char *path,
                               struct sparse_index *out, struct error *err) MUST_USE;
void sparse_index_close(struct sparse_index *index);

struct extent {
    uint64_t offset, bytes;
};

/* Lists the parts of the file before the index that hold no rows, in their order: HDF5's own structures, and the
 * unused ends of chunks. Free *out with mem_free(). */
enum status sparse_index_rest(const struct sparse_index *index, struct extent **out, size_t *n,
                              struct error *err) MUST_USE;

/* Returns the range of rows in a range of pieces, which have PIECE_ROWS rows each. */
struct range row_list_rows(const struct row_list *l, struct range pieces);
/* Returns the byte range of the file that holds one column of `rows`. If the rows span several HDF5 chunks, it
 * covers only those in the first of these chunks. */
struct extent row_list_extent(const struct row_list *l, size_t column, struct range rows);
/* Returns the pieces, of PIECE_ROWS rows each, that may have keys of these hash buckets. */
struct range row_list_pieces(const struct row_list *l, struct range buckets);
/* Returns the only piece of rows in `among` that may have the key. `among` must not be empty. */
size_t row_list_find(const struct row_list *l, struct range among, uint64_t key);

static inline uint64_t row_list_first_key(const struct row_list *l, size_t piece)
{
    return l->pieces[piece * (1 + l->n_columns)];
}

static inline uint64_t row_list_check(const struct row_list *l, size_t piece, size_t column)
{
    return l->pieces[piece * (1 + l->n_columns) + 1 + column];
}

#endif
