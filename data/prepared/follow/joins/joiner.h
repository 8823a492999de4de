/* The *joiner* keeps side tables, events and counters ready for the rows of a followed log.
 *
 * They change only when a delivery begins. The joiner then switches to new versions of side tables, scans the
 * delivery's times and counter inputs, and waits until the event logs have all events for its rows. Each decision is
 * stored in the pass's journal record (ledger.h). A pass that is made again repeats the recorded decisions, and
 * decides anew only about joins that were added since.
 *
 * The thread that makes passes uses it. Its functions do nothing for a NULL joiner, which stands for a job that
 * needs none. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_JOINER_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_JOINER_H

#include "data/prepared/follow/joins/join_state.h"
#include "data/prepared/follow/watch.h"
#include "data/prepared/rows/layout.h"
#include "data/raw/raw.h"

/* The inputs of a joiner, which keeps side tables, events and counters ready for a followed log. Everything that
 * this points to is borrowed. */
struct joiner_spec {
    const struct settings *settings;
    struct join_state *state;
    const struct pass_record *records; /* the journal's passes that are not applied to `state` yet, in order */
    size_t n_records;
    const struct journal_record
        *last_wait;           /* the journal's last record of waiting for events, or NULL; read only on opening */
    const char *replayed_run; /* a run whose copies of joined files may be used, or NULL */
    struct log_watch *watch;  /* watches the log's folder; NULL if only the journal's passes are replayed */
    size_t threads;
    const _Atomic bool *cancelled; /* once it is set, calls give ST_STOPPED */
    /* Is called when the joiner can only wait, for new files of a side table or event log, or for a timeout.
     * `awaited` is that join, or NULL while the joiner is at work. */
    void (*set_awaited)(void *arg, const struct join_cfg *awaited);
    /* Has the joiner's caller write a record to the journal. */
    enum status (*record)(void *arg, const struct journal_record *record, struct error *err);
    void *arg;
};

struct joiner;
/* Opens a joiner, which keeps side tables, events and counters ready for a followed log. *out is NULL if the
 * configuration has no joins, no counters and no data.time. */
enum status joiner_open(const struct joiner_spec *spec, struct joiner **out, struct error *err) MUST_USE;
void joiner_close(struct joiner *j);
/* Ends any waiting for side tables or events, after `cancelled` has been set. Any thread may call it. */
void joiner_interrupt(struct joiner *j);

/* Whether the last failure lies in the configuration, and so would recur with any file. */
bool joiner_is_misconfigured(const struct joiner *j);

/* Lists the columns of a source, including those that its joins add, so that a followed job can build its schema at
 * the start. It waits until the joined files exist. */
enum status joiner_columns(struct joiner *j, const struct source_cfg *source, struct raw_columns *out,
                           struct error *err) MUST_USE;

/* If an earlier process began to wait for the events of this file, and the file has grown since, this shortens *f to
 * its size at that time and returns true. Otherwise a job that cron starts again and again would always find newer
 * rows, and never finish waiting. */
bool joiner_shorten(const struct joiner *j, struct log_file *f);
/* Whether an earlier process began to wait for the events of this file, with the contents that `f` describes. */
bool joiner_has_waited_for(const struct joiner *j, const struct log_file *f);

/* Whether the first rows of a file are hours older than the time that the followed log has reached. */
bool joiner_is_old(struct joiner *j, const char *path);

/* Gets side tables, events and counters ready for the log file `f`. Call it before any of its rows is added to the
 * current pass. `entries` is the number of files in that pass so far. `layout` must be the same in all calls. */
enum status joiner_prepare(struct joiner *j, const struct layout *layout, const struct log_file *f, size_t entries,
                           struct error *err) MUST_USE;
/* Returns the side tables, events and counters with which the current file's rows are to be parsed. Parsers must be
 * opened again when *version changes. */
const struct raw_followed *joiner_followed(const struct joiner *j, uint64_t *version);
/* Tells the joiner that the current pass has received rows from the file last given to joiner_prepare(). */
void joiner_added(struct joiner *j);
/* Tells the joiner that the current delivery has no more rows. `entries` is the number of files in the pass being
 * made so far. */
enum status joiner_end_delivery(struct joiner *j, size_t entries, struct error *err) MUST_USE;
/* Ends the current pass. It saves the pass's time and its changes to the counters in a file (join_state.h). It also
 * fills in the members about joins in `record`, the pass's journal record; these are valid until the next call.
 * After a failure to write, it may be called again. `record` is NULL for a pass begun by joiner_replay(). */
enum status joiner_finish(struct joiner *j, uint64_t pass, struct pass_record *record, struct error *err) MUST_USE;

/* Begins to replay a pass from its journal record. *has_note tells whether the pass's changes to the counters were
 * saved in a usable file. If so, the caller may reuse the pass's prepared rows, and end it with joiner_skip().
 * Otherwise it must parse the rows again, and call joiner_finish(). */
enum status joiner_replay(struct joiner *j, const struct pass_record *record, bool *has_note,
                          struct error *err) MUST_USE;
enum status joiner_skip(struct joiner *j, struct error *err) MUST_USE;
/* Says that no more passes of the journal will be replayed. Call it before the first new pass. */
enum status joiner_end_replay(struct joiner *j, struct error *err) MUST_USE;

#endif
