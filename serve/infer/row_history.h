/* Gives a row its times, and the values of the counters whose states the bundle has. A value
 * follows from the group's state, the events that the request has brought, and the row's time.
 * It is a part of a row parser, whose fields it reads. */
#ifndef MTPS_SERVE_INFER_ROW_HISTORY_H
#define MTPS_SERVE_INFER_ROW_HISTORY_H

#include "serve/infer/counter_ages.h"
#include "serve/infer/meter.h"
#include "serve/infer/packed_states.h"
#include "data/counters/arithmetic/fading.h"
#include "data/counters/request/request_events.h"

/* The row times t, with after < t <= until, for which a computed value stays valid. A row's time is the value of the
 * model's first time expression, or INFINITY if it has none. */
struct valid_times {
    double after, until;
};

static inline bool valid_times_has(struct valid_times span, double time)
{
    return span.after < time && time <= span.until;
}

enum { HISTORY_BATCH = FINDER_MOST_KEYS };

struct row_history {
    const struct mtps_model *model;
    double *times; /* [n_clocks] the current row's times, in seconds; INFINITY: it has none */
    /* The range of times in which the current row would get the same values from dated side tables, and from the
     * counters that do not change as time passes. */
    struct valid_times span;
    bool has_early_row; /* some row so far was earlier than the bundle's latest */
    struct counter_ages ages;
    struct request_events events;
    /* The request's events that some counter has left out, because they lack a value of its `of`. */
    size_t n_incomplete_events;
    char events_warning[512]; /* a warning about the first event that lacks a value of a counter's `of` */
    size_t batch_row;         /* index of the next row to parse in batch_keys; SIZE_MAX: no batch */
    /* This member and those after it are private. */
    struct meter *meter;
    uint64_t *batch_keys;      /* [n_counters, HISTORY_BATCH] each counter's group key for each row */
    struct text *batch_states; /* [n_counters, HISTORY_BATCH] each counter's stored state for each row of a batch */
    struct state_finder finder;
    struct counter_reading *reading;
    struct raw_field *reader_fields;
    struct remembered_value *remembered; /* [n_counters] each counter's last computed value, as a cache */
    double *happened;                    /* [data.n_joins] the time of the row's late label in each event log */
    struct expr_scratch *scratch;
    struct text *texts; /* scratch: the column texts that a time expression reads */
    struct arena arena;
};

/* Prepares to compute the times and counters of a parser's rows. *h is zeroed before, and borrows the meter. Close
 * it also after a failure. */
enum status row_history_open(struct row_history *h, const struct mtps_model *m, struct meter *meter,
                             struct error *err) MUST_USE;
void row_history_close(struct row_history *h);

/* ---- a row ---- */

/* Computes a row's time by the model's time expression number `clock`. In this function and those below, `fields`
 * are the row's values by the schema's columns, and ST_DATA reports a value that cannot be used. */
enum status row_history_read_clock(struct row_history *h, size_t clock, const struct raw_field *fields,
                                   struct error *err) MUST_USE;
/* Narrows h->span, the range of times for which the current row's values hold, to its overlap with `span`. */
void row_history_narrow(struct row_history *h, struct valid_times span);
/* Prepares to compute a row's counters. Call it once the row's other fields and its times have been read. */
void row_history_begin_counters(struct row_history *h, const struct raw_field *fields);
/* Computes a counter for the current row. The field is valid until the counter is asked for another row. */
enum status row_history_count(struct row_history *h, const struct loaded_counter *counter, struct raw_field *out,
                              struct error *err) MUST_USE;
/* Calls `visit` for each id that the request's events add to a list counter, but that the list did not yet contain
 * for the last row read. That happens if the counter has a `delay`, for example. */
void row_history_visit_pending(const struct row_history *h, const struct loaded_counter *list, event_id_visitor *visit,
                               void *arg);

/* ---- a batch of rows ----
 *
 * Finding a counter's state waits for memory several times, so ranking finds those of many rows together. It first
 * notes each row's keys for the counters whose indexes are in a counter_choice. It then finds all states, and reads
 * the rows again with h->batch_row set. These no longer need the columns of `of`. */
struct counter_choice {
    size_t *v, n;
};
enum status row_history_note_keys(struct row_history *h, struct counter_choice counters, const struct raw_field *fields,
                                  size_t row, struct error *err) MUST_USE;
void row_history_find_states(struct row_history *h, struct counter_choice counters, size_t n_rows);

/* Returns a counter's group key for each row of the batch, [HISTORY_BATCH], as row_history_note_keys() has stored
 * them. */
const uint64_t *row_history_noted_keys(const struct row_history *h, const struct loaded_counter *c);

/* ---- for those who note rows, and compute their counters later (deferred_counters.h) ---- */

/* Starts on a new row. Afterwards the values by which its counters are grouped (their `of`) can be read from its
 * fields. */
struct counter_reading *row_history_begin_reading(struct row_history *h, const struct raw_field *fields);
/* Returns the time at which a row reads a counter, given the row's own time `asked`, which is INFINITY if it has
 * none. */
double row_history_time(const struct row_history *h, double asked);
double row_history_prior(const struct row_history *h, const struct loaded_counter *c, double time);
bool row_history_has_events(const struct row_history *h, const struct loaded_counter *c, uint64_t key);
/* Computes a numeric counter's value, or NaN, for the group `key`. `time` is a result of row_history_time(). */
enum status row_history_count_group(struct row_history *h, const struct loaded_counter *c, uint64_t key, double time,
                                    double *out, struct error *err) MUST_USE;

/* ---- one counter of numbers for many groups ----
 *
 * The groups, at most HISTORY_BATCH, all have the times of the current row. A key of 0 gives NaN,
 * which stands for a missing value. */

/* Reads the value of one expression in a counter's `of` from a row's fields, as a part of the counter's key. It is 0
 * if the value is missing. */
enum status row_history_read_part(struct row_history *h, struct counter_part_place place,
                                  const struct raw_field *fields, uint64_t *part, struct error *err) MUST_USE;
enum status row_history_count_groups(struct row_history *h, const struct loaded_counter *c, const uint64_t *keys,
                                     size_t n, double *values, struct error *err) MUST_USE;
/* Gives the value that the bundle stores for one group of a counter with a half-life, before it is decayed to a
 * row's time. It is only for a counter that a request's events do not update. The result never changes, so the
 * caller may cache it as long as the model lives. */
enum status row_history_stored_total(struct row_history *h, const struct loaded_counter *c, uint64_t key,
                                     struct fading_total *out, struct error *err) MUST_USE;
/* Decays n totals from row_history_stored_total() to the current row's time, into values[n]. Returns false if the
 * row's time is too early for one of the totals to apply. */
bool row_history_fade_totals(struct row_history *h, const struct loaded_counter *c, const struct fading_total *totals,
                             size_t n, double *values) MUST_USE;

/* ---- the events of a request ---- */

/* Forgets the events. */
void row_history_clear_events(struct row_history *h);
/* Adds an event from a row whose fields and times have been read. */
enum status row_history_add_event(struct row_history *h, const struct raw_field *fields, struct error *err) MUST_USE;
/* Sorts the request's events into their counters' groups, and drops those that the bundle's states include already.
 * Call it after the last event has been added. */
enum status row_history_settle_events(struct row_history *h, struct error *err) MUST_USE;

#endif
