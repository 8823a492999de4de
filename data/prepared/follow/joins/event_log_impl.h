/* What the files of an event log (event_log.h) share:
 *
 *   event_log.c        opens it, keeps its table in step with the ledger, and counts
 *   event_files.c      reads the files that arrive
 *   event_watermark.c  tells how far the log has come
 *   event_plan.c       chooses the files that a delivery needs
 *
 * Files that are known but not needed yet are *pending*. They are in no journal record, so a job
 * that resumes reads them again. A broken file is pending too; it has no times and is never taken. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_EVENT_LOG_IMPL_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_EVENT_LOG_IMPL_H

#include "common/base/log_clock.h"
#include "data/prepared/follow/joins/event_log.h"

struct pending_file {
    /* The file and its events' times; its hash is set once the file is copied into the run directory and loaded. */
    struct event_batch batch;
    bool broken;
    bool unreadable; /* `broken` is set because of a read error, which may be temporary */
    bool counted;    /* the file is a renamed earlier one, whose events must not be counted twice in the statistics */
    bool taken;      /* the running event_log_plan() has chosen the file */
    uint64_t n_delayed; /* the file's events that came too late: their rows were labelled already */
    struct arena arena;
};

struct event_log {
    const struct settings *settings;
    const struct join_cfg *cfg;
    size_t join;
    const struct ledger *ledger;
    struct log_watch *watch;
    bool has_polled;
    struct pending_file *pending; /* the event files that no rows have needed yet, in the order of reading */
    size_t n_pending, max_pending;
    /* Estimates the log's current time from the event files, in the order in which they were read. */
    struct log_clock clock;
    double advanced_at;
    struct error mismatch; /* the error from the last event file that lacked a configured column */
    struct events *table;
    struct event_tally tally;
    uint64_t n_doubted;         /* this pass's rows from times at which the event log may have had an outage */
    uint64_t n_rows, n_too_old; /* this pass's rows, and those from before the event log began */
    struct arena arena;
};

/* Returns what the ledger (ledger.h) records of this event log: the files that rows have used, and the time span of
 * the last delivery. It is empty before the first delivery. */
struct ledger_log event_log_state(const struct event_log *l);
/* Returns file i among all known files of the event log, or NULL after the last. The files in `read`, whose events
 * were already used to label rows, come first. The files in l->pending, which were not needed yet, follow. */
const struct event_batch *event_log_file_at(const struct event_log *l, const struct event_batches *read, size_t i);
/* Returns the id by which the in-memory table of events knows a file: the first 64 bits of the hash that names its
 * copy. */
uint64_t event_log_batch_id(const char *hash);

/* Adds the events of a file, or of its copy in the run directory, to a table, and describes them in `p`. */
enum status event_files_read(const struct event_log *l, struct events *table, struct events_batch batch,
                             struct pending_file *p, struct bad_rows *bad, struct error *err) MUST_USE;
/* Appends a copy of `batch`, which describes an event file, to l->pending. The other elements may move. */
enum status event_files_push(struct event_log *l, const struct event_batch *batch, struct error *err) MUST_USE;

#endif
