/* Counts the keys of a one_hot feature, exactly and in bounded memory. Only keys whose hash
 * lies in a range are counted. The range is halved while it has too many keys, and the rest
 * is left to later rounds. The result does not depend on the order of keys or merges. */
#ifndef MTPS_DATA_PREPARED_FIT_LEVEL_COUNT_H
#define MTPS_DATA_PREPARED_FIT_LEVEL_COUNT_H

#include "common/base/containers/sets.h"
#include "data/prepared/rows/packed.h"

/* A range of hashes, with both ends included. The size is a power of two that divides `from`. */
struct hash_range {
    uint64_t from, to;
};

/* The counts of the keys whose hashes are in `range`. Set the first two fields, and zero the rest. Functions return
 * false when memory is short. */
struct level_count {
    size_t most_keys;
    struct hash_range range;
    struct key_set keys;
    uint64_t *counts; /* [keys.n] how often each key has occurred */
    size_t capacity;
};

bool level_count_add(struct level_count *c, uint64_t key, uint64_t count) MUST_USE;
void level_count_pack(const struct level_count *c, struct buffer *out);
bool level_count_merge(struct level_count *c, struct unpacker *packed) MUST_USE;
void level_count_close(struct level_count *c);

/* The most frequent keys of a one-hot feature among those counted so far; keys are counted one range of their hashes
 * at a time. Keys with equal counts are ordered by their hash bucket, and then by key. */
struct best_levels {
    struct level_frequency {
        uint64_t key, count;
    } * v;
    size_t n, capacity;
};
bool best_levels_add(struct best_levels *best, size_t most, const struct level_count *round) MUST_USE;

#endif
