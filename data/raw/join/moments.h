/* Reads *moments* from rows: a key, which is the hash of some expressions, and a time. Event logs
 * see rows only as moments. */
#ifndef MTPS_DATA_RAW_JOIN_MOMENTS_H
#define MTPS_DATA_RAW_JOIN_MOMENTS_H

#include "common/base/log_clock.h"
#include "data/feature/expr/expr.h"
#include "data/feature/schema.h"
#include "data/raw/raw_names.h"

struct moment {
    uint64_t key; /* 0 if one of the key's values is missing */
    double time;  /* in seconds; NaN: missing */
};

/* One or more ways to read a key and a time from a row, numbered in the order of adding. A zeroed struct has none.
 * Threads may share it once all are added. */
struct moments {
    struct raw_names columns; /* the columns that the expressions of the keys and times read */
    struct moment_way *ways;
    size_t n, capacity;
    struct arena arena;
};
void moments_close(struct moments *m);

/* The moments_add functions each add a way to read a key and a time from a row. `known` has the columns of the rows,
 * and the configuration is borrowed. */
/* Makes `m` also read from each row the key on which the join `cfg` matches training rows with events, and the time
 * given by the expression `time`. That is an event's time when the event log is read, and a training row's time
 * otherwise. */
enum status moments_add_events(struct moments *m, const struct join_cfg *cfg, const struct text_cfg *time,
                               const struct raw_columns *known, struct error *err) MUST_USE;
/* Makes `m` also read each row's data.time. The key that comes with this time is a constant, and so is never
 * missing. */
enum status moments_add_time(struct moments *m, const struct data_cfg *data, const struct raw_columns *known,
                             struct error *err) MUST_USE;

/* Whether at least one of the columns that make up a key has a value in this row. `way` is the key's index, in the
 * order of the moments_add calls. `fields` has the row's values of m->columns. */
bool moments_have_key_part(const struct moments *m, size_t way, const struct raw_field *fields);

/* One thread's scratch memory for moments_read(). It starts zeroed. */
struct moment_scratch {
    struct expr_scratch *expr;
    struct text *inputs;
};
void moment_scratch_close(struct moment_scratch *s);

/* Reads each of a row's pairs of key and time into out[m->n], from the fields of m->columns. ST_DATA means a bad
 * row. */
enum status moments_read(const struct moments *m, const struct raw_field *fields, struct moment_scratch *s,
                         struct moment *out, struct error *err) MUST_USE;

#endif
