/* The ids that a row gets from a list without times (histories.h). */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_OTHERS_H
#define MTPS_DATA_PREPARED_RETRIEVAL_OTHERS_H

#include "data/prepared/retrieval/histories.h"
#include "data/prepared/rows/kept_counter.h"

/* A feature that reads a history without times: the ids of the other rows of a row's group. */
struct others {
    const struct counter_histories *histories;
    const struct feature_cfg *feature;
    /* Whether a row gets a sample of its group's history that lacks its own value, as a training row does. Any other
     * row gets the whole history. */
    bool samples;
};

/* The number of ids that a row gets from `g`, the history of its group, as others_write() gives them. */
size_t others_count(const struct others *o, const struct group_history *g, struct list_reference row);
/* Writes the keys that a row gets from its group's history `g`. `random` is 64 random bits, which decide the sample. */
void others_write(const struct others *o, const struct group_history *g, struct list_reference row, uint64_t random,
                  uint64_t *keys);

#endif
