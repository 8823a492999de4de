/* The columns that one version of a model writes into the log of served lists, from which later runs train.
 *
 * The model's inputs keep their own names, so that training finds them. Values of side tables and counters must not
 * appear under their names, because training would read them from the log instead of joining or computing them. For
 * the same reasons, a column that the server adds is renamed if the model uses its name.
 *
 * A *key* is what precedes a value in a JSON row: a comma, the name in quotes, and a colon. The struct is read-only
 * once it is open. */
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
    bool is_derived; /* training gets it from a side table or a counter, so it is logged only if a request sends it */
    bool is_cell;    /* its value comes from the recommended item's row in the catalogue */
    int64_t ticks;   /* units per second, if it holds the row's time; otherwise 0 */
};

struct list_columns {
    /* The logged columns. The model's inputs come first, in the order of a request's row with its optional inputs.
     * The catalogue's columns and the times follow, unless they are inputs too. */
    struct list_column *v;
    struct text_set names; /* the columns' names, numbered like v */
    /* The JSON keys of the columns that the server adds. That of served_at is empty if the model reads that column,
     * which is then in v. */
    struct text own[N_OWN_COLUMNS];
    size_t *cells;           /* [catalogue.cells.n_cells] the index in v of each catalogue column */
    struct logged_form text; /* the format for a value that belongs to none of these columns: a string */
    struct text *scores;     /* [names_n_outputs()] the JSON key of each score */
    /* The next two members name problems to warn of. Each is NULL if there is none. */
    const char *clash;         /* a column that the server adds, renamed because the model uses its name */
    const char *unfilled_time; /* a time expression whose columns the server cannot fill in by itself */
    struct arena arena;
};

/* Chooses the columns of a model's log. *c is zeroed before, and borrows the model. Close it also after a failure. */
enum status list_columns_open(struct list_columns *c, const struct names *names, struct error *err) MUST_USE;
void list_columns_close(struct list_columns *c);

#endif
