/* An event log (late labels) of a followed job. It tells whether the events for a delivery's rows have all arrived,
 * and keeps those events in memory (data/raw/join/events.h).
 *
 * Each new file is read once to learn its times. When rows need its events, it is loaded and entered in the ledger,
 * the list of joined files in use (ledger.h). If it was dropped from memory and rows need it again, it is read
 * again. So labels do not depend on the order of the deliveries, and the memory depends only on the waiting time,
 * even if the event log is far ahead of the rows.
 *
 * One thread uses it at a time, but any may interrupt its watch. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_EVENT_LOG_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_EVENT_LOG_H

#include "data/counters/arithmetic/reader.h"
#include "data/prepared/follow/joins/ledger.h"
#include "data/prepared/follow/watch.h"
#include "data/prepared/rows/layout.h"
#include "data/raw/join/events.h"

struct event_log;
/* Opens the event log of data.joins[join]. The settings and the ledger, which lists the event files used so far, are
 * borrowed. */
enum status event_log_open(const struct settings *settings, size_t join, const struct ledger *ledger,
                           struct event_log **out, struct error *err) MUST_USE;
void event_log_close(struct event_log *l);

/* Reads the files that have become complete. */
enum status event_log_poll(struct event_log *l, struct error *err) MUST_USE;
const struct join_cfg *event_log_cfg(const struct event_log *l);
/* Returns the watch of the log's folder, for sleeping until there may be a new file. */
struct log_watch *event_log_watch(const struct event_log *l);
/* Gives a file that has the log's columns, or NULL; valid until the next call on the log. ST_USAGE
 * if the only files so far lack a column that the configuration names. */
enum status event_log_sample(const struct event_log *l, const char **path, struct error *err) MUST_USE;

/* Returns the *watermark*: the time before which all events have arrived, as far as they matter to these rows. */
double event_log_watermark(const struct event_log *l, struct time_span rows);

struct event_progress {
    double advanced_at; /* when the event log's time last advanced, by clock_seconds() */
    double pace;        /* seconds from one file to the next; infinite until that is known */
    bool settling;      /* a file is about to be complete */
    bool unreadable;    /* reading a file has failed, and will be tried again */
    bool away;          /* the log has had files, but its folder is not there */
};
struct event_progress event_log_progress(const struct event_log *l);

struct event_request {
    struct time_stretches rows; /* the stretches of time in which the delivery's rows lie, in order */
    double clock;               /* how far in time the log of training rows has come; NaN if unknown */
    double began;               /* the earliest known time of the training log, or NaN */
    bool gives_up;              /* skip unreadable files; their rows get no labels */
};
/* Chooses and loads the event files that the rows in `request` need. The result, in the arena, is a change for the
 * ledger, the list of joined files in use (ledger.h). After ST_NOINPUT, ST_IO or ST_CANTCREATE nothing is lost, and
 * it may be called again. */
enum status event_log_plan(struct event_log *l, const struct event_request *request, struct arena *arena,
                           struct events_change *out, struct error *err) MUST_USE;

/* Creates the in-memory table of events, with the columns that the layout and the counters read. It must precede
 * event_log_plan(). The names of the columns are borrowed. */
enum status event_log_bind(struct event_log *l, const struct layout *layout, const struct counter_reader *counters,
                           struct events **table, struct error *err) MUST_USE;
/* Loads the event files that the ledger (ledger.h) holds into the in-memory table of events. `replayed_run` is as in
 * copies_restore(). */
enum status event_log_load(struct event_log *l, const char *replayed_run, struct error *err) MUST_USE;

/* Returns the counts of events and rows, by their outcome, for the pass being made. The caller may add to them. */
struct event_tally *event_log_tally(struct event_log *l);
/* Ends a delivery, and returns how many events of each event file were joined with its rows. `rows` has those rows'
 * times, from which it also counts the rows that the event log does not cover. The join cannot count them, because
 * it reads a file's earlier rows again when the file has grown. A failed allocation is noted in the arena. */
struct log_use event_log_take_used(struct event_log *l, struct time_list rows, struct arena *arena);
/* Ends a pass: logs the warnings that its counts of events call for, and gives those counts for the journal. */
struct event_tally event_log_report(struct event_log *l, uint64_t pass);

#endif
