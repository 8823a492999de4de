/* Writes the rows of an embedding table from a checkpoint, without the optimiser's state. The columns are `id`, `key`
 * or both, `count`, `last_step`, and `vector`, which in CSV and TSV becomes w0, w1 and so on. The weights are
 * divided by the table's scale (ckpt_imported.h). */
#ifndef MTPS_WORKER_CKPT_TABLE_DUMP_H
#define MTPS_WORKER_CKPT_TABLE_DUMP_H

#include "common/store/ckpt/ckpt.h"
#include "data/writer/row_file.h"
#include "worker/ckpt/keyed_ids.h"

/* Writes one embedding table of a checkpoint to a file. Set the first five members, and zero the rest. It must not
 * be moved while it is open. */
struct table_dump {
    struct ckpt *ckpt;
    size_t table;
    const struct keyed_ids *ids; /* the ids whose rows are written; NULL: all rows are */
    bool has_keys;               /* a column of keys is written beside the ids */
    /* The rows have the order of the ids, and so must all be in memory. Otherwise they have that of the checkpoint. */
    bool keeps_order;

    size_t n_rows; /* rows written so far; an id without a row is left out */
    size_t dim;
    double scale;
    float *unscaled; /* [dim] room for one vector; NULL if the scale is 1 */
    struct row_column columns[5];
    struct row_table layout;
    struct row_encoder encoder;
    struct row_file *file;
};

/* Opens the output file. Fails as row_file_open() does. */
enum status table_dump_open(struct table_dump *d, struct row_form form, struct error *err) MUST_USE;
/* Writes all rows to the disk. The file gets its name only in table_dump_close(). */
enum status table_dump_write(struct table_dump *d, struct error *err) MUST_USE;
/* Gives the file its name only if st is ST_OK, and returns the first failure. */
enum status table_dump_close(struct table_dump *d, enum status st, struct error *err) MUST_USE;

#endif
