/* The decoder reads files, so for a Parquet object it gets a sparse file in memory. That has the
 * object's size and its footer, and the column chunks that the decoder is about to read. Nothing
 * else is fetched. */
#ifndef MTPS_DATA_RAW_PARQUET_PARQUET_SPARSE_H
#define MTPS_DATA_RAW_PARQUET_PARQUET_SPARSE_H

#include "data/raw/io/source_input.h"
#include "data/raw/parquet/parquet_decoder.h"

struct parquet_sparse {
    int fd;
    uint64_t footer; /* the offset at which the footer begins */
};

/* Makes a sparse file in memory that has a Parquet object's size and footer. The caller closes out->fd, unless that
 * is -1. */
enum status parquet_sparse_open(struct source_input *in, struct parquet_sparse *out, struct error *err) MUST_USE;
/* Fetches the byte ranges of the Parquet object that the decoder has asked for (`spans`, from MESSAGE_SPANS) into
 * the local sparse file. They replace the column chunks that were fetched before. */
enum status parquet_sparse_fill(struct source_input *in, const struct parquet_sparse *s, struct text spans,
                                struct error *err) MUST_USE;
/* Begins to fetch the first and the last bytes, which every reader of the object needs. */
void parquet_sparse_expect(const char *path);

#endif
