/* What the rows of a followed log are joined with, as the journal's records have left it: the
 * versions of side tables, the files of event logs, and the delivery that is being read.
 *
 * It changes only by the `joins` of pass records (common/store/records.h), so whoever applies the
 * same records has the same ledger. It belongs to one thread. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_LEDGER_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_LEDGER_H

#include "common/base/containers/sets.h"
#include "common/config/settings.h"
#include "common/store/records.h"

/* Earlier than all times of a log. */
#define LEDGER_NEVER (-1e18)

struct ledger_log {
    double from, until;        /* the time span of the events that the last delivery needed */
    struct time_spans unknown; /* periods whose rows get no label, as their events are not available */
    /* All event files that rows have used. Those with a hash are *held*: they have a copy in the run directory, and
     * their events are in memory. */
    struct event_batches batches;
};

struct ledger;
/* Opens a ledger, the list of the side tables and event files in use, from `saved`. That is empty, or comes from
 * ledger_save() of this or an earlier release. */
enum status ledger_open(struct text saved, struct ledger **out, struct error *err) MUST_USE;
enum status ledger_copy(const struct ledger *l, struct ledger **out, struct error *err) MUST_USE;
enum status ledger_save(const struct ledger *l, struct buffer *out, struct error *err) MUST_USE;
void ledger_close(struct ledger *l);

/* Applies one change of the joins, such as a new version of a side table, that belongs to the pass being assembled.
 * If it unloads events that were never joined to a row, their number is added to *expired. */
enum status ledger_change(struct ledger *l, const struct join_change *change, uint64_t *expired,
                          struct error *err) MUST_USE;
enum status ledger_end_pass(struct ledger *l, uint64_t pass, struct error *err) MUST_USE;
/* Applies all changes of joined files in a pass's journal record and ends that pass, unless the ledger has them
 * already. */
enum status ledger_apply(struct ledger *l, const struct pass_record *record, struct error *err) MUST_USE;
/* Says that a pass has been trained on. The side tables of the newest such pass are kept. */
enum status ledger_learn(struct ledger *l, uint64_t pass, struct error *err) MUST_USE;

/* ledger_pass() returns the number of the last pass whose changes of side tables and event files have been applied.
 * ledger_learnt() returns that of the newest pass that was trained on. */
uint64_t ledger_pass(const struct ledger *l);
uint64_t ledger_learnt(const struct ledger *l);

/* A hash that identifies a join even after the configuration has changed. It covers the join's file patterns and,
 * for an event log, the settings that decide which events a row needs. */
struct join_id {
    char text[17];
};
struct join_id ledger_id(const struct join_cfg *join);

/* Whether two entries of the journal refer to the same file, even if it has grown or moved between them. */
bool ledger_is_same_file(const struct file_entry *a, const struct file_entry *b);

/* Return a side table's version in a pass, and the state of an event log, or NULL. The results are valid until the
 * ledger changes. The pass UINT64_MAX has the newest side tables. */
const struct side_version *ledger_side(const struct ledger *l, const struct join_cfg *join, uint64_t pass);
const struct ledger_log *ledger_events(const struct ledger *l, const struct join_cfg *join);
/* Returns the files of the delivery that has begun and not ended, if any. They are valid until the ledger changes. */
struct delivery_files ledger_delivery(const struct ledger *l);

/* Copies the data settings to `out`, changed so that the joins read what this pass was joined with. Each side
 * table's files are replaced by the run directory's copy of the version that the pass used, if that copy exists.
 * Unless `labelled` is NULL, each event log's files are replaced by those that label the rows of that pass: the
 * copies of the files in memory, and the originals of those that have left it, if they are unchanged. */
enum status ledger_data(const struct ledger *l, const struct settings *settings, uint64_t pass,
                        const struct pass_record *labelled, struct arena *arena, struct data_cfg *out,
                        struct error *err) MUST_USE;

/* Returns ST_NOINPUT if a side table or an event file that the pass's record adds can no longer be read. */
enum status ledger_check_record(const char *run_dir, const struct pass_record *record, struct error *err) MUST_USE;

/* Removes from the ledger what is no longer needed: joins that are no longer configured, old event files that have
 * been deleted, and copies of files that no pass after `covered` has used. Every checkpoint must include the pass
 * `covered`, so that no resume needs those copies. */
void ledger_forget(struct ledger *l, const struct data_cfg *data, uint64_t covered);
/* Adds the hashes that name the copies of side tables and event files that are still needed. False when memory is
 * short. */
bool ledger_copies(const struct ledger *l, struct text_set *out) MUST_USE;

#endif
