/* The stages in which `mtps init` works out what a log's columns mean, and the state that they share. The table says
 * when each stage runs, its file, and what it finds:
 *
 *   on the first rows     log_roles.c       runs the next three, for every draft
 *                         log_order.c       the time, or the position that orders a user's events
 *                         log_ids.c         the user, the item and the session
 *                         log_lists.c       with labels: the list, and the position in it
 *   on all rows, or on    log_false_ids.c   guests, bots and placeholders
 *   a sample of users     log_measure.c     counts, and the lifetime of items
 *   only for a feed       log_failures.c    low ratings, returns and cancelled orders
 *                         log_kinds.c       the values that are one kind of event
 *                         log_behaviours.c  the behaviours, the goal, and what is seen
 *                         log_context.c     the uses of the other columns
 *                         log_holdout.c     the rows to evaluate on
 *
 * A column's values tell whether it can have a *role*, such as the user or the item (log_patterns.h), and the names
 * of the columns decide among those that can. The stages on the first rows do not change the draft yet, because the
 * log may still turn out to have a label. */
#ifndef MTPS_CLI_INIT_LOG_LOG_READING_H
#define MTPS_CLI_INIT_LOG_LOG_READING_H

#include "cli/init/columns/guess_vocabulary.h"
#include "cli/init/log/log_patterns.h"

struct log_role {
    struct event_column *c; /* NULL: no column has been found for this role so far */
    const char *why;        /* why the column has the role; NULL for a guess that the user should check */
};

/* The values of the event column that stand for one kind of event. */
struct log_spellings {
    const char *constants; /* the values as constants of an expression, with commas between them */
    size_t n;
};

struct log_reading {
    struct guess *g;
    const struct guess_request *q;
    struct event_table table;
    struct log_role user, item, session, time, event;
    bool user_is_session;
    bool has_labels; /* the log has labels, so guess_tasks() and guess_kinds() have run */
    struct log_role list, position;
    /* A made-up column that identifies the lists of items shown together, for a log without such an id. Rows get the
     * same value if they have the same visitor and time. Its member `column` is NULL. */
    struct event_column moments;
    struct log_spellings spellings[GUESS_BEHAVIOURS]; /* indexed by the code of the kind of event */
    /* The columns that mark dislikes and failures, apart from `event`. */
    const struct event_column *verdicts[EVENT_COLUMNS];
    size_t n_verdicts;
    /* The times of the sampled rows in ascending order, after log_measure(). */
    double *times;
    size_t n_times;
};

#define LOG_COLUMNS(c, l)                                                                                              \
    for (struct event_column *c = (l)->table.columns; c < (l)->table.columns + (l)->table.n_columns; c++)

static inline bool log_has_role(const struct log_reading *l, const struct event_column *c)
{
    return c == l->user.c || c == l->item.c || c == l->session.c || c == l->time.c || c == l->event.c ||
           c == l->list.c || c == l->position.c;
}

static inline bool log_has_clock(const struct log_reading *l)
{
    return l->time.c && l->time.c->is_clock;
}

/* ---- log_roles.c ---- */

/* Reads the first rows, and finds the columns of the user, the item, the time and the other roles. ST_USAGE if an
 * option does not fit. */
enum status log_find_roles(struct log_reading *l, struct error *err) MUST_USE;
void log_close(struct log_reading *l);
/* Rates how well a column fits a role, such as the user or the item; 0 if its values rule it out. */
typedef double log_merit_fn(struct log_reading *l, const struct event_column *c);
/* Chooses the column for a role, such as l->user, unless it has one. Among the columns without a role, it takes the
 * one that `merit` rates highest. A tie goes to the one with more distinct values. */
void log_choose(struct log_reading *l, struct log_role *role, log_merit_fn *merit, const char *why);
/* Whether the column `owner` nearly always determines the value of the column `c`, as an item determines its
 * category. False if `owner` is NULL. */
bool log_decides(struct log_reading *l, const struct event_column *owner, const struct event_column *c);

/* ---- log_lists.c ---- */

/* Finds the column that identifies a list of items shown together, and the column of an item's position in that
 * list. It then chooses the item's column again, as one whose values differ within a list, and looks for the
 * remaining id columns. */
enum status log_find_lists(struct log_reading *l, struct error *err) MUST_USE;

/* ---- log_order.c ---- */

/* Whether the column holds times and surely no ids. */
bool log_is_time(const struct event_column *c);
/* Sets l->time, unless it is set, to the column that most likely holds the events' timestamps. */
void log_find_clock(struct log_reading *l);
/* Finds the columns that are positions within another column's groups, and sets is_position and is_numbered. The
 * table must have the order of the files. */
void log_find_positions(struct log_reading *l);
/* Whether some third column counts each user's sessions, 1, 2, 3 and so on, given the columns of the user and the
 * session. */
bool log_numbers_sessions(struct log_reading *l, const struct event_column *user, const struct event_column *session);
/* Makes the final choice of the column that orders the events (l->time), once the user and the item are known. */
void log_find_order(struct log_reading *l);
/* Sets g->when, the time of rows with labels, and drops other time columns. It clears l->time if that is unusable. */
void log_settle_time(struct log_reading *l);
/* Warns of each feature of dates that has a value for "never", such as 1970-01-01. That may leak the label, as a
 * date of first purchase does for all who never bought. */
void log_warn_of_placeholders(struct log_reading *l);
/* Sets r->time, the column that orders the events, and the draft's settings in `r` that depend on it. */
void log_describe_order(struct log_reading *l, struct guess_retrieval *r);

/* ---- log_ids.c ---- */

/* Finds the columns of the user, the item and the session by their names, for those that are not known yet. */
void log_find_named_ids(struct log_reading *l);
/* Finds the columns of the user, the item and the session by their values, for those that are not known yet and if
 * the values are clear. The table must be sorted by l->time if that is set. */
void log_find_other_ids(struct log_reading *l);
/* Whether the rows with one value of column `a` cluster in short bursts of time, as a user's visits do, clearly more
 * than those of column `b`. */
bool log_has_visits(struct log_reading *l, const struct event_column *a, const struct event_column *b);
/* Why the column cannot be the user or the item, to complete "because"; NULL if it can. */
const char *log_why_unfit(const struct log_reading *l, const struct event_column *c, enum column_role role);

/* ---- log_false_ids.c ---- */

/* Empties the column's cells in the first rows that hold a placeholder id such as "guest", so that it distorts no
 * statistic. */
enum status log_hide_guests(struct log_reading *l, struct event_column *c, struct error *err) MUST_USE;
/* Reads all rows, or a sample of the users, and sorts them. It warns of each id of guests, a bot or a placeholder,
 * leaves its rows out of the table, and sets the filter r->usable. */
enum status log_read_usable(struct log_reading *l, struct guess_retrieval *r, struct error *err) MUST_USE;

/* ---- log_failures.c ---- */

/* Returns an expression that is true unless column `c` has one of the values in `constants`, a comma-separated list. */
const char *log_is_none_of(struct guess *g, const struct event_column *c, const char *constants);
/* Whether the column holds the status of events, of which some have failed. */
bool log_is_status(const struct event_column *c);
/* Finds the columns that mark an event as negative, such as a low rating or a cancelled order, and stores them in
 * l->verdicts. It begins the feed's label expression, r->label, with conditions that exclude such events. */
void log_find_failures(struct log_reading *l, struct guess_retrieval *r);
/* Whether one of the columns l->verdicts marks the row as a dislike or a failure. */
bool log_has_failed(const struct log_reading *l, size_t row);

/* ---- log_kinds.c ---- */

/* Whether the texts differ only in capitals and separators: AddToCart and add_to_cart. */
bool log_is_same_kind(const char *a, const char *b);
enum interest log_interest_of(const struct event_value *kind);
/* Whether the column's values are known words for kinds of events. */
bool log_has_words_of_kinds(const struct event_column *c);
/* Merges the values of l->event that mean one kind of event, and fills l->spellings. It changes nothing if more than
 * GUESS_BEHAVIOURS kinds would remain. */
enum status log_merge_kinds(struct log_reading *l, struct error *err) MUST_USE;

/* ---- log_behaviours.c ---- */

/* Finds the column of the kinds of events for l->event, unless that is set or no column holds them. */
enum status log_find_event(struct log_reading *l, struct error *err) MUST_USE;
/* Sets r->event, the column with the kind of each event, and the draft's settings in `r` for the behaviours.
 * ST_USAGE if --event or --goal does not fit the log. */
enum status log_describe_behaviours(struct log_reading *l, struct guess_retrieval *r, struct error *err) MUST_USE;

/* ---- log_context.c ---- */

/* Whether the column is a property of the user, the session or the item. */
bool log_is_attribute(struct log_reading *l, const struct event_column *c);
/* Lists the columns that give an event's context or describe its item, and leaves out all columns that are no
 * features. The kinds of the columns and the behaviours must be known. */
enum status log_describe_columns(struct log_reading *l, struct guess_retrieval *r, struct error *err) MUST_USE;

/* ---- log_measure.c ---- */

bool log_is_positive(const struct log_reading *l, size_t row);
/* Fills l->times with the rows' sorted times, and r->log with the log's statistics, such as its counts and the
 * items' lifetime. Other stages set r->log's times and repeats. Its return_share is measured only for a feed. */
enum status log_measure(struct log_reading *l, struct guess_retrieval *r, struct error *err) MUST_USE;

/* ---- log_holdout.c ---- */

/* Holds out rows of the training files, unless there are evaluation files, and sets r->log.times. */
void log_hold_out(struct log_reading *l, struct guess_retrieval *r);

#endif
