/* Streams the rows of a table of vectors from the files of its side table
 * (data/feature/vector_tables.h). Only the keys stay in memory. */
#ifndef MTPS_DATA_RAW_VECTORS_VECTOR_READER_H
#define MTPS_DATA_RAW_VECTORS_VECTOR_READER_H

#include "data/feature/vector_tables.h"

/* Where the rows of one table of vectors come from. Everything is borrowed. */
struct vector_source {
    const struct schema *schema;
    size_t table; /* the table's index in the schema */
    const struct join_cfg *files;
    const float *mean; /* [dim] subtracted from each vector to centre it; NULL: nothing is */
    /* Whether `mtps forget` has erased the id with this hash_id() from the column. May be NULL. */
    bool (*is_erased)(const void *erased, const char *column, uint64_t id_hash);
    const void *erased;
};

/* Some rows of the files, in (bucket, key) order. The visitor may overwrite the arrays. */
struct vector_batch {
    size_t n;
    uint64_t *keys;
    float *rows; /* [n, dim]; zeros for an id without a vector */
};
enum { VECTOR_BATCH_ROWS = 1024 }; /* the most rows of a batch */
typedef enum status vector_visitor(void *arg, const struct vector_batch *batch, struct error *err);

/* Visits all rows of the files, in batches. ST_DATA, with the file, the row and the id, for a bad vector or an id
 * that appears twice. */
enum status vector_read(const struct vector_source *source, vector_visitor *visit, void *arg,
                        struct error *err) MUST_USE;

/* Computes the mean of the vectors in the files, by which the table is centred. The table stores it as the row of
 * VECTOR_MEAN_KEY. It is all zeros only if the files have no vector. */
enum status vector_read_mean(struct vector_source source, float *mean, struct error *err) MUST_USE;

#endif
