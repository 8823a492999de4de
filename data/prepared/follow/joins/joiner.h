/* Keeps side tables, events and counters ready for the rows of a followed log.
 *
 * They change only when a delivery begins. The joiner then takes up side tables that have
 * changed, scans the delivery's times and counters, and waits until the event logs have passed
 * its rows. Each decision becomes a change in the record of the pass (ledger.h). A pass that is
 * made again follows its record, and decides only about joins that the record does not have.
 *
 * The thread that makes passes uses it. A NULL joiner is not needed, and does nothing. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_JOINER_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_JOINER_H

#include "data/prepared/follow/joins/join_state.h"
#include "data/prepared/follow/watch.h"
#include "data/prepared/rows/layout.h"
#include "data/raw/raw.h"

/* What a joiner works with. Everything that this points to is borrowed. */
struct joiner_spec {
    const struct settings *settings;
    struct join_state *state;
    const struct pass_record *records; /* the journal's passes after the state's, in order */
    size_t n_records;
    const struct journal_record *last_wait; /* the journal's newest wait, or NULL; read only on opening */
    const char *replayed_run;               /* a run whose copies of joined files may be used, or NULL */
    struct log_watch *watch;                /* watches the log's folder; NULL if all passes are recorded */
    size_t threads;
    const _Atomic bool *cancelled; /* once it is set, calls give ST_STOPPED */
    /* Is told when only new files of side tables or events, or time, can let the joiner go on.
     * `awaited` is that join, or NULL while the joiner is at work. */
    void (*set_awaited)(void *arg, const struct join_cfg *awaited);
    /* Writes a record to the journal, through the joiner's owner. */
    enum status (*record)(void *arg, const struct journal_record *record, struct error *err);
    void *arg;
};

struct joiner;
/* Opens a joiner. *out is NULL if the configuration has no joins, no counters and no data.time. */
enum status joiner_open(const struct joiner_spec *spec, struct joiner **out, struct error *err) MUST_USE;
void joiner_close(struct joiner *j);
/* Ends the joiner's waiting after `cancelled` has been set. Any thread may call it. */
void joiner_interrupt(struct joiner *j);

/* Whether the last failure lies in the configuration, and so would recur with any file. */
bool joiner_is_misconfigured(const struct joiner *j);

/* The columns of a source with its joins, for the first schema. Waits for their files. */
enum status joiner_columns(struct joiner *j, const struct source_cfg *source, struct raw_columns *out,
                           struct error *err) MUST_USE;

/* Shortens *f to its state when an earlier process began to wait for it, if it has grown since, and returns whether
 * it did. Otherwise a job from cron would always find newer rows to wait for. */
bool joiner_shorten(const struct joiner *j, struct log_file *f);
/* Whether f is the state of a file for which an earlier process began to wait. */
bool joiner_has_waited_for(const struct joiner *j, const struct log_file *f);

/* Whether the first rows of a file are hours older than the clock of the log. */
bool joiner_is_old(struct joiner *j, const char *path);

/* Gets side tables, events and counters ready for a file. Call it before rows of the file are added to the open
 * pass, which has `entries` files so far. The layout must be the same in all calls. */
enum status joiner_prepare(struct joiner *j, const struct layout *layout, const struct log_file *f, size_t entries,
                           struct error *err) MUST_USE;
/* Returns what the current file's rows are joined with. Readers must be opened again when *version changes. */
const struct raw_followed *joiner_followed(const struct joiner *j, uint64_t *version);
/* Says that rows of the file of joiner_prepare() have been added to the open pass. */
void joiner_added(struct joiner *j);
/* Says that the delivery has no more rows. */
enum status joiner_end_delivery(struct joiner *j, size_t entries, struct error *err) MUST_USE;
/* Writes the note of the open pass (join_state.h), and completes its record with members that are
 * valid until the next call. It may be called again after a failure to write. With `record`
 * NULL the pass is the one of joiner_replay(). */
enum status joiner_finish(struct joiner *j, uint64_t pass, struct pass_record *record, struct error *err) MUST_USE;

/* Makes a recorded pass the open one. It ends with joiner_finish() if its rows are parsed again,
 * and otherwise with joiner_skip(), for which *has_note must be true. */
enum status joiner_replay(struct joiner *j, const struct pass_record *record, bool *has_note,
                          struct error *err) MUST_USE;
enum status joiner_skip(struct joiner *j, struct error *err) MUST_USE;
/* Says that no more recorded passes will be replayed. It precedes the first new one. */
enum status joiner_end_replay(struct joiner *j, struct error *err) MUST_USE;

#endif
