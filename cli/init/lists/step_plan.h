/* The state and the functions that the files of `mtps init --from-feed` share (step_draft() in step.h). Private to
 * this folder. */
#ifndef MTPS_CLI_INIT_LISTS_STEP_PLAN_H
#define MTPS_CLI_INIT_LISTS_STEP_PLAN_H

#include "cli/init/guess_impl.h"
#include "cli/init/lists/step.h"

/* A join of the recommended items with some of the events. `flag` tells whether it has matched. */
struct step_join {
    const char *where; /* the condition that chooses the events; NULL: all */
    const char *flag;
};

struct step {
    const struct step_request *q;
    struct settings *feed;
    struct guess *g;          /* what is known of the event log; its arena owns all texts and arrays below */
    struct raw_columns lists; /* columns of the logged lists, side tables and counters */
    struct text_set names;    /* the names that the draft has added */

    const char *request, *position, *served_at; /* names of columns that `mtps serve` logs */
    const char *row_time, *event_time;
    struct source_cfg actions; /* the event log; its `columns` may rename the request's id */
    const char *event;         /* the column with the kind of event, as an expression; NULL: none */
    /* The kinds of events that only report an item's display, and all kinds that show no interest, displays
     * included. Each is a comma-separated list of constants for an expression, or NULL. */
    const char *displays, *unchosen;

    /* The joins of the recommended items with the event log. The first matches every event that shows interest. It
     * must be first, because a row takes the event log's other columns from the first join that has them. */
    struct step_join *joins;
    size_t n_joins;
    const char *displayed;                 /* the flag of displayed items; NULL: all recommended items count as shown */
    const char *row_filter, *event_filter; /* data.train.where, for recommended items or for events; or NULL */
    const char **labels;  /* [feed->n_tasks] each task's label, rewritten for rows of recommended items */
    const char **counted; /* [feed->data.n_counters] each counter's `where`, adapted to the log of recommended items */
};

/* ---- step_actions.c ---- */

/* Finds the event log's format, its keys, its time and its kinds of events. */
enum status step_read_actions(struct step *s, struct error *err) MUST_USE;
/* Counts the inspected events that have a request's id and meet a condition, which may be NULL. */
enum status step_count_events(struct step *s, const char *where, uint64_t *n, struct error *err) MUST_USE;

/* ---- step_joins.c ---- */

/* Plans the joins of the recommended items with the event log, and rewrites the feed's filters and labels in terms
 * of them. It sets s->joins and the members after it. */
enum status step_plan_joins(struct step *s, struct error *err) MUST_USE;
/* Returns an unused name for something that the draft adds, and reserves it. Underscores are appended to `name`
 * until it occurs neither in the feed's configuration, nor in the data, nor in the draft. */
const char *step_new_name(struct step *s, const char *name);

/* ---- step_yaml.c ---- */

/* Appends everything that follows the draft's `include`. Call it once, since it reserves names. */
void step_write_body(struct step *s, struct buffer *b);

#endif
