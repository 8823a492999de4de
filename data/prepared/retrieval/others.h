/* Gives a row the value of a history without times (histories.h): the ids of the other rows of its group, such as
 * the user's other items. */
#ifndef MTPS_DATA_PREPARED_RETRIEVAL_OTHERS_H
#define MTPS_DATA_PREPARED_RETRIEVAL_OTHERS_H

#include "data/prepared/retrieval/histories.h"
#include "data/prepared/rows/kept_counter.h"

/* A list feature whose value comes from a list counter without `time`. Each row gets the ids of the other rows in
 * its group, such as the other items of its user. */
struct others {
    const struct counter_histories *histories;
    const struct feature_cfg *feature;
    /* Whether a row gets a random sample of its group's history, without the row's own id. That is so in training.
     * Otherwise a row gets the whole history. */
    bool samples;
};

/* The number of ids that a row gets from `g`, the history of its group, as others_write() gives them. */
size_t others_count(const struct others *o, const struct group_history *g, struct list_reference row);
/* Writes the keys that a row gets from its group's history `g`. `random` is 64 random bits, which decide the sample. */
void others_write(const struct others *o, const struct group_history *g, struct list_reference row, uint64_t random,
                  uint64_t *keys);

#endif
