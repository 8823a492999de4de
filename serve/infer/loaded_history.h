/* The columns of an open model that depend on a row's time: counters whose states the bundle
 * has, and dated side tables. This header says what they read of a row, and what the events of a
 * request hold. The arrays are in the model's arena. */
#ifndef MTPS_SERVE_INFER_LOADED_HISTORY_H
#define MTPS_SERVE_INFER_LOADED_HISTORY_H

#include "data/counters/arithmetic/reader.h"
#include "data/feature/schema_plan.h"
#include "serve/infer/counter_states.h"
#include "serve/infer/include/mtps.h"

/* The member of a bundle's header that names all columns of the training rows. */
#define HISTORY_COLUMNS_MEMBER "log_columns"

/* An expression that gives the time of a row. Most models have one at most. */
struct loaded_clock {
    const struct text_cfg *text;
    struct schema_expr time;
};

struct loaded_counter {
    const struct counter_cfg *cfg;
    const struct counter_states *states;
    size_t clock;        /* the index of its time expression in `clocks`; SIZE_MAX for a list without times */
    size_t *of, n_of;    /* the columns that the counter groups rows by (its `of`) */
    enum column_use use; /* the form in which features need the counter's value, such as a number or a text */
    bool takes_events;   /* the events that a request sends update it */
    bool is_feature;     /* the counter is a feature of the model, or the input of one */
    bool reads_event_log;
    double wait; /* the shortest `wait` for late events, among the event logs that the counter reads */
    /* Whether a group's value of the counter is the same in all requests, so that it can be cached. That holds only
     * for requests whose time, by the model's first time expression, is later than the group's latest counted row. */
    bool is_steady;
};

/* An event log whose columns counters read. */
struct loaded_event_log {
    size_t join;
    size_t *columns, n_columns; /* the log's columns, apart from `flag` and `time` */
    size_t flag, time; /* the columns that say whether and when an event happened; SIZE_MAX if the log has no flag */
};

/* Describes the events that a request may send to update counters. They are rows with inputs of their own. */
struct loaded_events {
    struct mtps_input *inputs; /* [n] describes each value of an event */
    /* [n] Where each value of an event goes when the event is parsed as a row of inputs.n_places values. */
    size_t *places;
    size_t n;
    bool *columns; /* [columns of the schema] whether counters read the column from an event */
    struct loaded_event_log *logs;
    size_t n_logs;
};

struct loaded_history {
    struct loaded_clock *clocks; /* the expressions that give a row's times; dated side tables use the first */
    size_t n_clocks;
    bool has_dated_table;
    struct counter_reader *reader;            /* reads `counters`, in their order; NULL if there is none */
    size_t *reader_columns, n_reader_columns; /* the columns that `reader` needs, as indexes among the schema's */
    struct loaded_counter *counters;
    size_t n_counters;
    size_t user; /* the column that identifies the user; SIZE_MAX: it is not known */
    struct loaded_events events;
    struct raw_columns log_columns;
};

struct mtps_model;
/* Parses the expressions of counters and of the rows' times, and adds their columns to m->schema. This first step of
 * opening comes before the named scores are loaded. */
enum status loaded_history_open(struct mtps_model *m, struct error *err) MUST_USE;
/* Marks in events.columns what is read of a request's events. This second step of opening comes once the schema has
 * all its columns. */
enum status loaded_history_choose_columns(struct mtps_model *m, struct error *err) MUST_USE;
/* Lists in m->history.events the values that each event in a request has. This is the last of the three steps of
 * opening, and needs every column to have its index in a request's row. */
enum status loaded_history_list_events(struct mtps_model *m, struct error *err) MUST_USE;
void loaded_history_close(struct loaded_history *h);

/* Checks that the model takes events. ST_USAGE says why it does not. */
enum status loaded_history_check_events(const struct mtps_model *m, struct error *err) MUST_USE;
/* The counter that fills the columns of this name, or NULL. */
struct loaded_counter *loaded_history_counter(const struct loaded_history *h, const char *name);

#endif
