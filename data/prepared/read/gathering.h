/* Copies values out of the records of a batch's rows, for builder.c. */
#ifndef MTPS_DATA_PREPARED_READ_GATHERING_H
#define MTPS_DATA_PREPARED_READ_GATHERING_H

#include "data/prepared/read/builder.h"

/* The records of the batch that is being built, and scratch for their keys. A zeroed struct has room for no row. */
struct gathering {
    const struct batch_rows *rows;
    const struct record *record;
    const uint32_t **own, **donors; /* [rows->n] records */
    size_t capacity;
    /* The keys at these words of the own records, one column after another. */
    struct range strip_words;
    uint64_t *strip;
};
/* Makes room for a batch of n_rows. False when memory is short. */
bool gathering_reserve(struct gathering *g, size_t n_rows) MUST_USE;
void gathering_close(struct gathering *g);
/* Begins to gather from the rows of a batch, which are borrowed until the next call. */
void gathering_begin(struct gathering *g, const struct batch_rows *rows);

/* Returns the occurrences of an id feature, and fills off[rows + 1] of a list. */
size_t gathering_count(const struct gathering *g, size_t id, uint32_t *off);
/* Writes the keys of an id feature's occurrences (gathering_count()), and their factors if the items have weights. */
void gathering_write(struct gathering *g, size_t id, const uint32_t *off, uint64_t *keys, float *factors);

/* Copies the key at word `at` of each record. */
void gather_keys(const uint32_t *const *records, size_t n, size_t at, uint64_t *keys);
/* Copies `width` words of each record to rows that are `stride` words apart. */
void gather_words(const uint32_t *const *records, size_t n, size_t at, size_t width, void *to, size_t stride);

#endif
