/* Builds batches (data/feature/batch.h) from the rows of a store. */
#ifndef MTPS_DATA_PREPARED_READ_BUILDER_H
#define MTPS_DATA_PREPARED_READ_BUILDER_H

#include "data/feature/batch.h"
#include "data/prepared/read/store.h"

/* Scratch memory for finding distinct ids; for one thread at a time. */
struct builder;
enum status builder_create(const struct record *r, struct builder **out,
                           struct error *err) MUST_USE;
void builder_destroy(struct builder *b);

/* The memory of one batch. It grows with the lists of the stores. */
struct batch_buffer;
enum status batch_buffer_create(const struct record *r, size_t max_rows,
                                struct batch_buffer **out, struct error *err) MUST_USE;
void batch_buffer_destroy(struct batch_buffer *b);

struct batch_rows {
    const struct store *store;
    const uint32_t *order; /* [n] rows of the store; n is at most the buffer's max_rows */
    size_t n;
    uint64_t step;
    /* These features take their values from the rows donor[n] instead. */
    const size_t *exchanged;
    size_t n_exchanged;
    const uint32_t *donor;
};

/* The batch stays valid until the buffer is used again, also when the store changes. */
enum status builder_build(struct builder *b, const struct batch_rows *rows,
                          struct batch_buffer *to, const struct batch **out,
                          struct error *err) MUST_USE;

#endif
