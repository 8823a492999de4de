/* Encodes typed rows in blocks, which row_file.h writes. Several threads or ranks may each encode some blocks of
 * one file. All values read back as they were:
 *
 *   CSV, TSV    Fields are quoted as RFC 4180 says, and bytes are copied as they are. A line whose only field is
 *               empty is written as "", because most readers skip empty lines.
 *   JSON Lines  Each line is an object. A byte that is not UTF-8 becomes U+FFFD.
 *   Parquet     Bytes are replaced likewise. A block has the buffers from which decoder.py makes a record batch: for
 *               each column, the int32 ends of its texts or lists, and its values. Each buffer follows its length.
 *
 * An encoder is not thread-safe. */
#ifndef MTPS_DATA_WRITER_ROW_ENCODER_H
#define MTPS_DATA_WRITER_ROW_ENCODER_H

#include <stdint.h>

#include "common/base/containers/buffer.h"
#include "data/writer/row_form.h"

/* An encoder of rows. To begin, set `table`, and zero the rest. */
struct row_encoder {
    const struct row_table *table;
    struct buffer
        bytes;     /* finished blocks of encoded rows, for the caller to take and clear; records a lack of memory */
    bool not_utf8; /* a byte that is not valid UTF-8 was replaced */

    size_t column;                 /* of the next value */
    size_t line_start;             /* where the current line begins in `lines` */
    struct buffer lines;           /* the rows of the unfinished block, in a text format */
    struct column_buffers *arrays; /* [n_columns] the values of the unfinished block, for Parquet */
    uint64_t n_rows;               /* the rows of the unfinished Parquet block */
    bool has_missing;              /* the unfinished block of rows has a missing value */
};

void row_encoder_close(struct row_encoder *e);

/* Add the value of the next column, which must have the function's type. The last column ends the row. */
void row_encoder_text(struct row_encoder *e, struct text value);
void row_encoder_whole(struct row_encoder *e, uint64_t value);
/* Adds one float, or the `width` floats of a vector, as the next column. */
void row_encoder_floats(struct row_encoder *e, const float *values);

/* Adds the header line of CSV or TSV. Other formats have none. */
void row_encoder_header(struct row_encoder *e);
/* Ends the current block of rows, between two rows, and appends it to e->bytes. With gzip it becomes one gzip
 * member. */
void row_encoder_end_block(struct row_encoder *e);

#endif
