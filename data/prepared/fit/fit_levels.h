/* The most frequent keys of a one_hot feature, exactly and in bounded memory: where there
 * are too many to count at once, each pass over the rows counts a range of their hashes. */
#ifndef MTPS_DATA_PREPARED_FIT_FIT_LEVELS_H
#define MTPS_DATA_PREPARED_FIT_FIT_LEVELS_H

#include "data/prepared/file/dataset_keys.h"

struct level_frequency {
    uint64_t key, count;
};

struct level_count {
    size_t most, room; /* keys that are wanted; that are counted at once */
    uint64_t from, to; /* hashes of this pass, both included */
    struct key_set set;
    struct level_frequency *v; /* n_best of earlier passes, then those of set */
    size_t n_best, max;
    bool done; /* v[n_best]: the most frequent first, ties in (bucket, key) order */
};

struct level_count level_count_make(size_t most, size_t room);
/* False when memory is short. */
bool level_count_add(struct level_count *c, uint64_t key) MUST_USE;
/* All rows were added. Unless it is done then, they are to be added again. */
void level_count_end_pass(struct level_count *c);
void level_count_close(struct level_count *c);

#endif
