/* Writes the rows of every command that has -o FILE, from the blocks of row_encoder.h. The header waits for the
 * first block, so a command that fails early prints nothing that looks like a result. pyarrow writes Parquet, in the
 * process that also decodes it. Not thread-safe. */
#ifndef MTPS_DATA_WRITER_ROW_FILE_H
#define MTPS_DATA_WRITER_ROW_FILE_H

#include "data/writer/row_encoder.h"

struct row_file;

/* Opens the output file of a table, which is borrowed. ST_CANTCREATE, or ST_NOINPUT if Parquet is asked for and
 * pyarrow is missing. */
enum status row_file_open(const struct row_table *table, struct row_file **out, struct error *err) MUST_USE;
/* Writes whole blocks of encoded rows (row_encoder.h), which may come from another process. */
enum status row_file_write(struct row_file *f, struct text blocks, struct error *err) MUST_USE;
/* Writes the encoder's finished blocks of rows, and clears them. */
enum status row_file_take(struct row_file *f, struct row_encoder *e, struct error *err) MUST_USE;
/* Writes the file's end, and waits until the disk has all of it, so that row_file_close() only has to name it. Call it
 * if several files must appear together. Only row_file_close() may follow. */
enum status row_file_finish(struct row_file *f, struct error *err) MUST_USE;
/* Completes the file if st is ST_OK, and otherwise leaves an earlier file of this name as it was. Frees f, and
 * returns the first failure. */
enum status row_file_close(struct row_file *f, enum status st, struct error *err) MUST_USE;

#endif
