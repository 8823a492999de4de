/* Runs the readers and consumers of row_block.h in rounds. In each round the readers fill one block
 * each from consecutive pieces of the files, while the consumers take the blocks of the round before. */
#ifndef MTPS_DATA_RAW_ROW_ROUNDS_H
#define MTPS_DATA_RAW_ROW_ROUNDS_H

#include "common/base/threads.h"
#include "data/raw/row_block.h"

struct row_rounds {
    struct threads *pool; /* the threads that help; NULL: the caller does all the work */
    size_t n_pieces, n_readers;
    /* Gives a piece of the files to a reader. Like finish(), it runs on the caller's thread, in the order of the
     * pieces. */
    void (*assign)(void *arg, size_t reader, size_t piece);
    /* Reads on in the piece of the files that b->reader has, until the block is full. True if the piece has ended. */
    bool (*read)(void *arg, struct row_block *b);
    /* A callback for when a reader has finished its piece of the files. If it sets *again, that piece and all later
     * ones are assigned to the readers once more. The rows already read from the piece are not discarded. */
    enum status (*finish)(void *arg, size_t reader, bool *again, struct error *err);
    void *arg;
    struct row_consumers consumers; /* may be all zero */
    void *consumers_arg;
};

enum status row_rounds_run(const struct row_rounds *plan, struct error *err) MUST_USE;

#endif
