/* Makes the index of a side table whose rows have been read: its keys and, in a dated
 * table, the rows of each key in the order of time (data/feature/values/side_table.h). */
#ifndef MTPS_DATA_RAW_JOIN_SIDE_INDEX_H
#define MTPS_DATA_RAW_JOIN_SIDE_INDEX_H

#include "common/base/mem.h"
#include "data/feature/values/side_table.h"

/* The most bytes that the index of a dated table takes for a row, also while it is made.
 */
enum { SIDE_INDEX_DATED_BYTES = 56 };

/* The key of a side table's row, which is stored in the cells after the row's n_cells. */
struct side_row_key {
    struct text columns[JOIN_MAX_KEYS]; /* each key column's text, normalized by side_key() */
    size_t n;
};
void side_row_key_of(const struct side_table *t, size_t row, struct side_row_key *out);
uint64_t side_row_key_hash(const struct side_row_key *key);
bool side_row_has_key(const struct side_table *t, size_t row, const struct side_row_key *key);

/* The rows of a table in the order of the files. No two have the same key or, if they have times, the same key and time. */
struct side_rows {
    size_t n;
    const double *times; /* [n] each row's time; read only if the table is dated */
    bool is_dated;
    const char *key_name; /* the name of the table's key, for messages */
    size_t threads;       /* the number of threads, as parallel_for() takes it */
};

/* Fills t->keys, t->rows, t->first and t->times with arrays of the arena. ST_DATA: two
 * different keys have the same hash. */
enum status side_index_make(struct side_table *t, const struct side_rows *rows, struct arena *arena,
                            struct error *err) MUST_USE;

#endif
