/* Describes a file of rows that a command writes: its format, its compression and its typed columns. */
#ifndef MTPS_DATA_WRITER_ROW_FORM_H
#define MTPS_DATA_WRITER_ROW_FORM_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"
#include "common/base/text/csv_quote.h"

enum row_format { ROWS_AS_NAMED, ROWS_CSV, ROWS_TSV, ROWS_JSONL, ROWS_PARQUET };

enum row_compression { ROWS_PLAIN, ROWS_GZIP, ROWS_ZSTD, ROWS_XZ, ROWS_BZIP2, ROWS_LZ4 };

struct row_form {
    const char *path; /* as in common/store/output.h; "-" is standard output */
    enum row_format format;
    enum row_compression compression;
    enum csv_quote_mode quoting; /* of CSV and TSV */
    /* Whether the encoder's blocks for Parquet (row_encoder.h) go into the file as they are, without being
     * converted. The Python package asks for that with the ending .mtps-blocks, since it needs no pyarrow to read
     * them. */
    bool is_bare;
    /* The files from which a table's leading columns of ROW_COPY come, and their names there. */
    const struct source_cfg *input;
    const char *const *copied;
};

/* Sets the compression from the path's ending, and the format too if it is ROWS_AS_NAMED. A name without a known
 * ending gets CSV. ST_USAGE if the name promises a file that mtps cannot write. */
enum status row_form_complete(struct row_form *form, struct error *err) MUST_USE;

/* Whether the name has the ending of some format or compression other than CSV, even of one that mtps cannot write. */
bool row_form_names_format(const char *path);

/* Whether the format is CSV or TSV, which have a header line and no lists. */
bool row_form_is_delimited(const struct row_form *form);

enum row_type {
    ROW_TEXT,
    ROW_ID,    /* a text whose outer spaces count, so that CSV and TSV quote it */
    ROW_COPY,  /* for Parquet only: an input's cell, as a text or an exact value (data/raw/parquet/exact_value.h) */
    ROW_COUNT, /* int64, and not negative */
    ROW_KEY,   /* uint64 */
    ROW_FLOAT, /* float32; one that is not finite is written as a missing value */
    ROW_VECTOR /* a list of ROW_FLOAT, or in CSV and TSV a column for each */
};

/* Returns the type of the columns that --keep copies from the input. */
enum row_type row_form_kept_type(const struct row_form *form);

struct row_column {
    const char *name;
    enum row_type type;
    size_t width;       /* the floats of a vector */
    const char *prefix; /* a vector's columns are PREFIX0, PREFIX1 and so on; NULL stands for NAME_ */
};

struct row_table {
    struct row_form form; /* as row_form_complete() has left it */
    const struct row_column *columns;
    size_t n_columns; /* at least 1 */
};

#endif
