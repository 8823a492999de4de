/* Reads data.time from a main row before its joins, for the side tables that are joined
 * as of that time. Each reader of rows has its own. */
#ifndef MTPS_DATA_RAW_JOIN_ROW_TIME_H
#define MTPS_DATA_RAW_JOIN_ROW_TIME_H

#include "common/base/mem.h"
#include "data/raw/raw.h"

struct row_time {
    const struct data_cfg *data;
    const struct expr *expr; /* gives a row's time; NULL if no side table is dated */
    size_t n;                /* the number of columns that `expr` reads */
    /* Whether the row's time must be computed, because some side table is joined as of that time (`as_of`). The
     * caller sets this and `places` once it knows which side tables it reads. */
    bool is_needed;
    size_t *places;     /* [n] the index of each column that `expr` reads, in a row before its joins */
    struct expr *owned; /* equals `expr` if this struct must free it; NULL if it is borrowed from another thread */
    struct text *inputs;
    struct expr_scratch *scratch;
    struct arena arena;
};

/* Prepares to read data.time. *t is zeroed before, and the configuration is borrowed. Close it also after a failure. */
enum status row_time_open(struct row_time *t, const struct data_cfg *data, const struct raw_columns *known,
                          struct error *err) MUST_USE;
/* Prepares *t as row_time_open() does, for another thread that reads the rows of `from`, which must outlive it. */
enum status row_time_share(struct row_time *t, const struct row_time *from, struct error *err) MUST_USE;
void row_time_close(struct row_time *t);

/* Gives ST_USAGE for a column of data.time that the main rows do not have. */
enum status row_time_lacks(const struct data_cfg *data, const char *column, struct error *err) MUST_USE;

/* Gives a row's time in Unix seconds, or NaN if it has none. ST_DATA means a bad row. */
enum status row_time_read(struct row_time *t, const struct raw_field *main, double *out, struct error *err) MUST_USE;

#endif
