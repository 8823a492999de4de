/* An event log that is followed. It decides when the rows of a delivery have waited long enough,
 * and keeps the events that these rows need in memory (data/raw/join/events.h).
 *
 * Each new file is read once to learn its times. The latest time so far is the *watermark*. A
 * file becomes a batch of the ledger (ledger.h) only when rows need it, so memory follows the
 * waiting time even if the event log is far ahead.
 *
 * `state` is what ledger_events() gives for this log. One thread at a time, except for
 * event_log_interrupt(). */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_EVENT_LOG_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_EVENT_LOG_H

#include <jansson.h>

#include "data/prepared/rows/layout.h"
#include "data/raw/join/events.h"

/* Times that are further ahead of this host's clock are mistakes. */
enum { FUTURE_S = 24 * 3600 };

struct event_log;
enum status event_log_open(const struct settings *settings, size_t join,
                           struct event_log **out, struct error *err) MUST_USE;
void event_log_close(struct event_log *l);

/* Reads the files that have become complete. */
enum status event_log_poll(struct event_log *l, const json_t *state,
                           struct error *err) MUST_USE;
/* Whether a file is about to become complete. */
bool event_log_is_settling(const struct event_log *l);
/* Sleeps until there may be a new file, but at most so long. */
void event_log_sleep(struct event_log *l, double seconds);
/* Ends the current sleep and all later ones. */
void event_log_interrupt(struct event_log *l);
/* Gives a file that has the log's columns, or NULL; valid until the next call on the log. ST_USAGE
 * if the only files so far lack a column that the configuration names. */
enum status event_log_sample(const struct event_log *l, const char **path,
                             struct error *err) MUST_USE;

/* The Unix time until which rows of these times wait, if they arrived at `arrival`. It is 0 once
 * the log has passed them. */
double event_log_due(const struct event_log *l, const json_t *state,
                     struct time_span rows, double arrival);
/* Gives the change to the ledger after which it has the events of these rows. */
enum status event_log_plan(struct event_log *l, const json_t *state,
                           struct time_span rows, json_t **change,
                           struct error *err) MUST_USE;

/* Creates the table, with the columns that the layout reads. It must precede planning. */
enum status event_log_bind(struct event_log *l, const struct layout *layout,
                           struct events **table, struct error *err) MUST_USE;
/* Makes the table hold the batches of the ledger. `donor` is as in copies_restore(). */
enum status event_log_load(struct event_log *l, const json_t *state, const char *donor,
                           struct error *err) MUST_USE;

/* What has happened to events and rows. */
struct event_counts {
    uint64_t read, bad,
        delayed; /* delayed: read after rows of their time had been released */
    uint64_t joined, repeated, expired;
    uint64_t unknown_rows;
};
/* The counts so far, which the caller may add to and reset. */
struct event_counts *event_log_counts(struct event_log *l);
/* Ends a delivery: adds to the counts, and gives the events that its rows have used, by the hash
 * of the batch. NULL when memory is short. */
json_t *event_log_take_used(struct event_log *l, const json_t *state);
/* Warns of the counts, resets them, and gives them for the journal. */
json_t *event_log_report(struct event_log *l, const json_t *state);

#endif
