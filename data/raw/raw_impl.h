/* The state of an open raw, which raw.c, raw_plan.c and raw_rows.c share. */
#ifndef MTPS_DATA_RAW_RAW_IMPL_H
#define MTPS_DATA_RAW_RAW_IMPL_H

#include "common/base/containers/name_index.h"
#include "data/counters/finished/finished_counts.h"
#include "data/counters/followed/followed_counts.h"
#include "data/raw/join/events.h"
#include "data/raw/join/raw_join.h"
#include "data/raw/join/row_time.h"
#include "data/raw/join/side_ahead.h"
#include "data/raw/raw.h"
#include "data/raw/raw_reader.h"

enum { OF_NOBODY = -4 };

/* Where a column is: wanted column `place` of its owner. */
struct owned_column {
    int owner;
    size_t place;
};

/* One join of an open raw. */
struct joined {
    struct raw_join *table;                 /* NULL: nobody needs it */
    struct events *events;                  /* in its place for an event log ... */
    size_t way;                             /* ... with the index of the row's moment */
    struct owned_column key[JOIN_MAX_KEYS]; /* [n_key] of the main row or of earlier joins */
    size_t n_key;
    const char **names; /* [n] wanted of it */
    const struct list_cfg **missing;
    size_t n;
    struct text *texts; /* [n] of the current row */
    struct raw_field *fields;
    struct side_ahead ahead;
};

/* The counters of an open raw. */
struct counted {
    size_t *which;         /* [n] of data->counters */
    enum column_use *uses; /* [n] */
    size_t n;
    struct finished_counts_row row; /* the current one */
    /* A row of a finished log finds its values by its line. */
    struct finished_counts *table;
    struct finished_counts_cursor place;
    /* A row of a followed log finds them by its groups and times, which are read from these columns. */
    const char *const *columns;
    size_t n_columns;
    struct counter_reader *reader;
    struct counter_reading *reading;
};

struct raw {
    struct arena arena; /* owns the arrays */
    const struct data_cfg *data;
    struct raw_reader *main;
    const char **names; /* [n_main] wanted of the main rows */
    const struct list_cfg **missing;
    size_t n_main;
    struct joined *joins; /* [data->n_joins] */
    struct row_time time; /* for dated side tables */
    struct counted counted;
    struct name_index known, wanted; /* columns by name, while plan() runs */
    struct owned_column *columns;
    size_t n, n_asked;                   /* the columns that were asked for, then those of `moments` and `counted` */
    bool *absent;                        /* [n_asked] of raw_open_uncounted(), while it runs; or NULL */
    const struct raw_followed *followed; /* or NULL */
    struct moments moments;              /* of event logs; a shared reader has a view of them */
    struct moment_scratch scratch;
    struct moment *now; /* [moments.n] of the current row */
    struct bad_rows *bad;
    struct raw_field *fields; /* [n] */
    uint32_t *side;           /* [n_joins] */
    double *happened;         /* [n_joins] */
    struct raw_row row;
    uint64_t join_bytes;
    enum column_use *uses; /* [n_main], or NULL */
    bool plain;            /* raw_allow_plain() has taken effect */
    bool direct;           /* the columns are those of the main rows, in their order */
    bool rejected;         /* the last row, after the limit was last checked */
    bool is_check;         /* of raw_check(): the joins are opened, but not read */
    bool shared;           /* the side tables are another's */
};

static inline bool borrows_events(const struct raw *r)
{
    return r->followed && r->followed->events;
}

static inline bool is_event_log(const struct raw *r, int owner)
{
    return owner >= 0 && r->data->joins[owner].events.given;
}

/* Finds the owner of each column in `names`, and all that must be read for them. Allocates the arrays of `r`. */
enum status raw_plan(struct raw *r, const struct raw_columns *known, bool sparse, const char *const *names,
                     const struct list_cfg *const *missing, struct error *err) MUST_USE;
/* Gives a reader for another thread the plan of `from`, with arrays of its own. */
enum status raw_plan_copy(struct raw *to, const struct raw *from, struct error *err) MUST_USE;

#endif
