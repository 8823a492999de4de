/* Reads the rows of a side table in batches, in the order of its files. If the join has `replace`, the last file is
 * read first. It applies the join's `where` and `as_of`, and normalises and hashes the keys. Rows without a key are
 * left out.
 *
 * Large text files are parsed by several threads, in byte ranges. The rows, their line numbers and the reported bad
 * rows are the same as with one thread. */
#ifndef MTPS_DATA_RAW_JOIN_SIDE_READER_H
#define MTPS_DATA_RAW_JOIN_SIDE_READER_H

#include "common/base/containers/buffer.h"
#include "data/raw/join/raw_join.h"

struct side_row {
    uint64_t hash; /* of the row's key and time */
    double time;   /* the row's time; 0 in a table that is not dated */
    const char *file;
    uint64_t line;  /* the row's line in its file; 0 for list statistics, which have no single line */
    bool is_wanted; /* the row passes `where`; rows that fail it are given only with `replace` */
};

struct side_cell {
    size_t end; /* where the cell ends in the batch's text, and the next begins */
    bool is_missing;
};

/* Some rows of a side table. A row's cells are those of a struct side_table: the wanted columns, and then those of
 * the key. */
struct side_batch {
    struct side_row *rows;   /* [n] */
    struct side_cell *cells; /* [n * stride] */
    struct buffer text;
    size_t n, stride, max_rows, max_cells;
};

static inline size_t side_batch_begin(const struct side_batch *b, size_t cell)
{
    return cell ? b->cells[cell - 1].end : 0;
}

static inline struct text side_batch_cell(const struct side_batch *b, size_t cell)
{
    const size_t begin = side_batch_begin(b, cell);
    return (struct text){b->text.text + begin, b->cells[cell].end - begin};
}

enum side_reading {
    SIDE_ROW_BY_ROW, /* each batch is one row, and nothing is read ahead */
    SIDE_IN_ORDER,   /* the calling thread reads alone */
    SIDE_IN_THREADS  /* threads share the reading, if the files allow it */
};

struct side_reader;
/* Opens a reader of a side table. `spec` and `bad` are borrowed. Close *out also after a failure. */
enum status side_reader_open(const struct raw_join_spec *spec, struct bad_rows *bad, enum side_reading how,
                             struct side_reader **out, struct error *err) MUST_USE;
void side_reader_close(struct side_reader *r);

/* Gives the next batch, which is valid until the next call, or NULL at the end. The rows before a failure are given
 * first. */
enum status side_reader_next(struct side_reader *r, const struct side_batch **out, struct error *err) MUST_USE;
/* Returns the fraction of the table's files that has been read so far; 0 if that is unknown. */
double side_reader_done(const struct side_reader *r);
/* Whether the threads have ended early, because a quoted cell crosses the end of a range, or a file has
 * changed or cannot be read. Forget all rows and bad rows then, and read the table with SIDE_IN_ORDER. */
bool side_reader_gave_up(const struct side_reader *r);

#endif
