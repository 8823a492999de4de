/* Copies values out of the records of a batch's rows, for builder.c. */
#ifndef MTPS_DATA_PREPARED_READ_GATHERING_H
#define MTPS_DATA_PREPARED_READ_GATHERING_H

#include "data/prepared/read/builder.h"

/* The in-memory rows (*records*, store.h) of the batch that is being built, and scratch for their keys. A zeroed
 * struct has room for no row. */
struct gathering {
    const struct batch_rows *rows;
    const struct record *record;
    const uint32_t **own, **donors; /* [rows->n] each example's stored row; its source of shuffled features */
    size_t capacity;
    /* `strip` caches the embedding keys of a few id features that lie side by side in a stored row, for all rows of
     * the batch, one feature after another. So each stored row is fetched once for all these features. `strip_words`
     * is the range of a stored row's 32-bit words that is cached. */
    struct range strip_words;
    uint64_t *strip;
};
/* Makes room for a batch of n_rows. False when memory is short. */
bool gathering_reserve(struct gathering *g, size_t n_rows) MUST_USE;
void gathering_close(struct gathering *g);
/* Begins to gather from the rows of a batch, which are borrowed until the next call. */
void gathering_begin(struct gathering *g, const struct batch_rows *rows);

/* Returns how many ids a feature has in the batch. For a list, it also fills off[rows + 1] with each row's offset. */
size_t gathering_count(const struct gathering *g, size_t id, uint32_t *off);
/* Writes the embedding keys of all ids that a feature has in the batch; gathering_count() gives their number and
 * `off`. For a list with weighted items, `factors` gets the pooling factor of each. */
void gathering_write(struct gathering *g, size_t id, const uint32_t *off, uint64_t *keys, float *factors);

/* Copies the key at word `at` of each of n stored rows. */
void gather_keys(const uint32_t *const *records, size_t n, size_t at, uint64_t *keys);
/* Copies `width` words from word `at` of each stored row to rows of `to` that are `stride` words apart. */
void gather_words(const uint32_t *const *records, size_t n, size_t at, size_t width, void *to, size_t stride);

#endif
