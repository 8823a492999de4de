/* The columns that one version of a model writes into the log of lists.
 *
 * Training must find the model's inputs under their own names. It must not find the columns of
 * side tables and counters, because a column of the log would take their place. For the same two
 * reasons, a column of the server gives way if the model uses its name.
 *
 * A *key* is what precedes a value in a row: a comma, the name in quotes, and a colon. The struct
 * is read-only once it is open. */
#ifndef MTPS_SERVE_HTTP_LIST_LOG_LIST_COLUMNS_H
#define MTPS_SERVE_HTTP_LIST_LOG_LIST_COLUMNS_H

#include "common/base/mem.h"
#include "serve/http/list_log/list_values.h"
#include "serve/http/protocol/log_json.h"

/* A column of the log of served lists: one that training reads from there, or a model input that training gets from
 * a side table or a counter. */
struct list_column {
    struct text key;
    struct logged_form form;
    bool is_derived; /* a side table or a counter fills it; it is logged only if it is sent */
    bool is_cell;    /* it is a catalogue column, with the value of a recommended item */
    int64_t ticks;   /* units per second, if it holds the row's time; otherwise 0 */
};

struct list_columns {
    /* The logged columns. The model's inputs come first, in the order of a request's row with its optional inputs.
     * The catalogue's columns and the times follow, unless they are inputs too. */
    struct list_column *v;
    struct text_set names;          /* the columns' names, numbered like v */
    struct text own[N_OWN_COLUMNS]; /* JSON keys of the server's columns; served_at's is empty if v has it */
    size_t *cells;                  /* [catalogue.cells.n_cells] the index in v of each catalogue column */
    struct logged_form text;        /* how values are written that have no column in v */
    struct text *scores;            /* [names_n_outputs()] the JSON key of each score */
    /* Two findings for warnings, each NULL if there is none. */
    const char *clash;         /* a column of the server that was renamed, since the model uses its name */
    const char *unfilled_time; /* a time expression of the model for which the server cannot log its own time */
    struct arena arena;
};

/* Chooses the columns of a model's log. *c is zeroed before, and borrows the model. Close it also after a failure. */
enum status list_columns_open(struct list_columns *c, const struct names *names, struct error *err) MUST_USE;
void list_columns_close(struct list_columns *c);

#endif
