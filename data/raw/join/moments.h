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
/* Adds the key by which rows and the events of the join `cfg` are matched, together with a time. `time` is the
 * expression of an event's time if the rows are events, and that of a training row's time otherwise. */
enum status moments_add_events(struct moments *m, const struct join_cfg *cfg, const struct text_cfg *time,
                               const struct raw_columns *known, struct error *err) MUST_USE;
/* Adds a way to read a row's data.time, with a key that is never missing. */
enum status moments_add_time(struct moments *m, const struct data_cfg *data, const struct raw_columns *known,
                             struct error *err) MUST_USE;

/* Whether a row has a value for any column of the key with the number `way`. The fields are those of m->columns. */
bool moments_have_key_part(const struct moments *m, size_t way, const struct raw_field *fields);

/* One thread's memory for reading, zeroed at first. */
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
