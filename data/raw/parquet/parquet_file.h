/* The record batches of one file of typed columns. A Parquet file goes through the decoder.
 * A data frame that the Python package has stored is its magic number, batch messages and
 * an end message (parquet_decoder.h), so it needs no decoder; each batch is a row group.
 * An empty file has no rows and no columns.
 *
 * Errors name the file. A damaged file, and one that changes, is ST_NOINPUT. */
#ifndef MTPS_DATA_RAW_PARQUET_PARQUET_FILE_H
#define MTPS_DATA_RAW_PARQUET_PARQUET_FILE_H

#include "common/base/containers/buffer.h"
#include "data/raw/io/source_guard.h"
#include "data/raw/io/source_hash.h"
#include "data/raw/parquet/arrow_batch.h"
#include "data/raw/parquet/parquet_decoder.h"
#include "data/raw/parquet/parquet_sparse.h"

/* Whether the first n bytes of a file are those of Parquet or of a stored data frame. */
enum { PARQUET_MAGIC_BYTES = 8 };
bool parquet_file_has_magic(const char *head, size_t n);

struct parquet_selection {
    uint64_t begin, end;        /* the range of row groups; `end` may be beyond the last one */
    const char *const *columns; /* [n_columns] the batches have at least these columns */
    size_t n_columns;
    bool marks_empty; /* asks the decoder to flag rows that are null in every column, even unread ones */
    bool only_groups; /* only list the row groups, and read no rows */
    /* If this is not 0, the file is only sampled, to learn its columns. The batches then have the names of all
     * columns, and about this many rows of the columns that are maps. */
    uint64_t sample;
    /* If this is not NULL, no rows are read. It gets the decoder's description of the types of `columns`. */
    struct buffer *types;
};

/* A reader of one file's batches. A zeroed struct is closed. It keeps its memory from file to file. */
struct parquet_file {
    struct parquet_group *groups; /* [n_groups] the selected row groups; none for a sample */
    size_t n_groups;
    uint64_t rows_before, rows; /* the rows before the selected groups, and in them */
    struct source_guard guard;

    /* The members from here on are private. */
    const char *path; /* NULL: no file is open */
    struct source_input input;
    struct parquet_sparse sparse; /* the local copy of an object's needed parts */
    struct parquet_connection *connection;
    bool is_frame, ended;
    size_t next_group, groups_capacity;
    uint64_t rows_read, sample;
    const char *message; /* the bytes of the last message */
    char *buffer;        /* holds bytes that are read directly, without the decoder */
    size_t buffer_capacity;
    struct arrow_batch batch;
};

/* Opens a file, and leaves the previous one, if there is one. The path is borrowed. */
enum status parquet_file_open(struct parquet_file *f, const char *path, const struct parquet_selection *selection,
                              struct error *err) MUST_USE;
/* Gives the next batch, which is valid until the next call, or NULL at the end. */
enum status parquet_file_next(struct parquet_file *f, const struct arrow_batch **batch, struct error *err) MUST_USE;
/* Hashes the bytes of the selected row groups and the footer. For an object, its checksum
 * stands for them. */
enum status parquet_file_hash(struct parquet_file *f, struct source_hash *out, struct error *err) MUST_USE;
void parquet_file_close(struct parquet_file *f);

#endif
