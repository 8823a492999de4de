/* Holds a delivery back until an event log can label its rows.
 *
 * The moment at which a wait begins goes into the journal, so that events.timeout also passes
 * between processes. patience.h says how long rows wait. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_WAITING_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_WAITING_H

#include "data/prepared/follow/joins/delivery.h"
#include "data/prepared/follow/joins/event_log.h"
#include "data/prepared/follow/joins/joiner.h"

/* The state of waiting for event logs. The caller sets the pointers, which are borrowed, and zeroes the rest. */
struct waiting {
    const struct joiner_spec *spec;
    const struct delivery *delivery; /* the delivery that waits for its events */
    const struct log_clock *clock;   /* the time that the log of training rows had reached before this delivery */
    struct journal_record *last;     /* the journal's newest record of a wait for events, or NULL */
    double since;                    /* when the journal's newest wait began, by clock_seconds(); or NaN */
    bool said;
};
enum status waiting_open(struct waiting *w, struct error *err) MUST_USE;
void waiting_close(struct waiting *w);

/* Waits for the event log's first file, from which its columns can be read. If the join has a `flag` column, it can
 * do without that file, so the wait ends at the timeout, with *path NULL. */
enum status waiting_for_sample(struct waiting *w, struct event_log *log, const char **path, struct error *err) MUST_USE;

/* Waits until the event log has the events for the delivery, and then chooses and loads their files with
 * event_log_plan(). `rows` describes the delivery for the journal; its time is filled in here. With `is_recorded`,
 * the delivery is replayed from the journal, and takes the events that are there without waiting for more. */
enum status waiting_for_events(struct waiting *w, struct event_log *log, struct wait_record rows, bool is_recorded,
                               struct arena *arena, struct events_change *out, struct error *err) MUST_USE;

/* Returns the record of an earlier process's wait for the events of a file's rows, which begin at row `from`, or
 * NULL. */
const struct wait_record *waiting_begun_for(const struct waiting *w, const char *path, uint64_t from);

#endif
