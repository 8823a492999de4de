/* Inside prepare_taken*.c: the earlier files, and where each has the rows of a file of the source. */
#ifndef MTPS_DATA_PREPARED_CACHE_PREPARE_TAKEN_IMPL_H
#define MTPS_DATA_PREPARED_CACHE_PREPARE_TAKEN_IMPL_H

#include "data/prepared/read/dataset_impl.h"
#include "data/prepared/cache/prepare_files.h"
#include "data/prepared/cache/prepare_taken.h"

enum { PIECE_ROWS = 4 * BLOCK_ROWS };

struct earlier {
    struct prepared *file;
    struct file_list list;
    bool is_first; /* its files are the source's first ones, in the same order */
    struct kept_reader *kept; /* [n_kept] columns of struct aux; file NULL: not there */
    uint64_t **hashes;        /* [n_kept] of their texts; NULL: numbers, or pages */
    size_t n_kept;
};

/* What an earlier file tells of one file of the source. */
struct taken_file {
    const struct earlier *from; /* NULL: the text is read */
    uint64_t first, n;          /* rows */
    uint64_t n_bad, n_ignored;
    size_t skipped, shown, n_shown;
};

struct taken {
    struct earlier **v; /* [n] */
    size_t n, capacity;
    struct taken_file *files; /* [n_files] of the source */
    size_t n_files;
    uint64_t bytes;              /* of text that is not read */
    struct skipped_page skipped; /* of taken_skipped() */
};

#endif
