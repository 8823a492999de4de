/* Reads the record batches of the Python package (data/raw/parquet/arrow_batch.h) as rows of values, and implements the
 * functions of mtps.h about them. Names, nested objects and weighted lists mean what they mean in a JSON request. */
#ifndef MTPS_SERVE_INFER_BATCH_READER_H
#define MTPS_SERVE_INFER_BATCH_READER_H

/* What a scorer keeps between its batches. NULL is fine. */
struct batch_reader;
void batch_reader_destroy(struct batch_reader *r);

#endif
