/* Writes the rows of an embedding table from a checkpoint, without the optimiser's state. The columns are `key` or
 * `id`, `count`, `last_step`, and `vector`, which in CSV and TSV becomes w0, w1 and so on. */
#ifndef MTPS_WORKER_CKPT_TABLE_DUMP_H
#define MTPS_WORKER_CKPT_TABLE_DUMP_H

#include "data/writer/row_file.h"
#include "worker/ckpt/table_csv.h"

/* It must not be moved while it is open. */
struct table_dump {
    struct ckpt *ckpt;
    size_t table, dim;
    struct row_column columns[4];
    struct row_table layout;
    struct row_encoder encoder;
    struct row_file *file;
    size_t n_rows; /* so far */
};

enum status table_dump_open(struct table_dump *d, struct ckpt *c, size_t table, bool has_ids, struct row_form form,
                            struct error *err) MUST_USE;
/* Writes all rows, in the order of buckets and keys. */
enum status table_dump_keys(struct table_dump *d, struct error *err) MUST_USE;
/* Writes the rows of these ids, in their order. It leaves out the ids without a row, and counts the others. */
enum status table_dump_ids(struct table_dump *d, const struct keyed_ids *ids, size_t *n_written,
                           struct error *err) MUST_USE;
/* Completes the file only if st is ST_OK, and returns the first failure. */
enum status table_dump_close(struct table_dump *d, enum status st, struct error *err) MUST_USE;

#endif
