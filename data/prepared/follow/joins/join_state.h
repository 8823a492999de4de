/* What a followed job joins its rows with, as of the last pass that the guard has judged: the list of side tables
 * and event files in use (ledger.h), the counts of data.counters, and the log's current time. Checkpoints store it.
 *
 * The leader's main thread owns it. The joiner (joiner.h), which prepares the next pass on another thread, reads it.
 * For each pass, the joiner writes a *note* file in RUN_DIR/passes, with the rows to add to the counters and their
 * time. A job that resumes applies the notes, and needs no raw file. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_JOIN_STATE_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_JOIN_STATE_H

#include <stdatomic.h>

#include "common/base/log_clock.h"
#include "data/prepared/follow/joins/ledger.h"
#include "data/counters/followed/followed_counts.h"

/* The names of the two arrays of bytes in which a checkpoint stores the state of joins. The second may be absent. */
#define JOIN_STATE_ARRAY "joins"
#define JOIN_COUNTS_ARRAY "counter_groups"
struct stored_joins {
    struct text state, counts;
    /* For each counter of a changed configuration: whether it continues from the saved counts, or starts from zero.
     * The pointer is NULL if the configuration has not changed since they were saved. */
    const struct counter_fate *fates;
};
/* Returns the stored joins of a checkpoint whose state has been read. They are empty unless a followed job has saved
 * them, and also if `c` is NULL. */
struct ckpt;
struct stored_joins join_state_stored(struct ckpt *c);

struct join_state;
/* Opens a followed job's state of side tables, events and counters from `saved`. That is empty, or comes from
 * join_state_save() under any configuration. The log's clock is stored separately. The settings are borrowed. Close
 * the result also after a failure. */
enum status join_state_open(const struct settings *settings, struct stored_joins saved, const struct log_clock *clock,
                            struct join_state **out, struct error *err) MUST_USE;
void join_state_close(struct join_state *s);
/* Gives the state of side tables, events and counters as a checkpoint stores it. The result is valid until the next
 * such call, and later passes do not change it. */
enum status join_state_save(struct join_state *s, struct stored_joins *out, struct error *err) MUST_USE;
/* Erases ids from the counters (followed_counts_erase()). Before that, it counts the passes that were first set
 * aside and then accepted. No joiner (joiner.h) may be open. */
enum status join_state_erase(struct join_state *s, const char *column, const uint64_t *sorted_hashes, size_t n,
                             uint64_t *n_groups, struct error *err) MUST_USE;

/* The time of a pass: that of its rows by data.time, or else the host's time in its journal record. NaN if it is not
 * known. */
struct pass_time {
    double time;
    enum time_verdict verdict;
    /* Whether the job may take the log's clock, a time that it derives from its rows' times, for the present. It may
     * not while wrong times may have misled that clock, nor for an old pass that the guard had set aside and that is
     * accepted now. */
    bool is_present;
    /* Whether the clock is ahead of training, because the delivery that gave it its time goes on in the next pass. */
    bool is_partial;
    /* The clock's `steady` time before this pass. NaN if the pass has not advanced it, or if it was in doubt. */
    double before;
    /* Whether the guard's own actions explain why the pass's time may be far from the log's clock, the time that the
     * job has reached. There are two cases. The passes before this one were set aside, and so did not advance the
     * clock. Or this is an old pass that was set aside, and is accepted only now. */
    bool is_explained;
};
/* Records which side tables and event files a pass has begun or ceased to use. Call it for every pass in turn as
 * soon as the guard has judged it, and again if one that was set aside is accepted later. Only a pass that is
 * `trained` on is added to the counters, and advances the log's clock. */
enum status join_state_pass(struct join_state *s, const struct journal_record *record, bool trained,
                            struct pass_time *out, struct error *err) MUST_USE;
/* Adds the rows of the pass that join_state_pass() has just recorded to the counters. Until then, the thread that
 * prepares passes starts no new delivery. So between the two calls, followed_counts_find() still gives the counter
 * values for the rows of this pass's last delivery. */
enum status join_state_count(struct join_state *s, struct error *err) MUST_USE;
/* Says that no checkpoint is older than this pass, so that older copies of side tables and events can be deleted. */
void join_state_cover(struct join_state *s, uint64_t pass);
/* Gives the data settings, with their joins pointing to the versions of the side tables that the newest trained pass
 * has used. Unless `labelled` is NULL, the event logs point to the files that label that pass's rows. Valid until
 * the next such call. */
enum status join_state_tables(struct join_state *s, const struct pass_record *labelled, const struct data_cfg **out,
                              struct error *err) MUST_USE;

/* ---- for the joiner ---- */

/* Returns the variable with the hash of the last version of a side table's files that was refused (`reported` in
 * side_watch.h). All code that watches that table for new versions shares it, so a refusal is reported only once.
 * Any thread may use it. */
_Atomic uint64_t *join_state_refusal(const struct join_state *s, size_t join);
/* Returns the ledger of the side tables and event files in use, for the main thread. The joiner (joiner.h) copies it
 * before its own thread starts. */
const struct ledger *join_state_ledger(const struct join_state *s);
uint64_t join_state_covered(const struct join_state *s);
/* Returns the number of the newest pass that the guard has let through to training. */
uint64_t join_state_learnt(const struct join_state *s);

/* Waits until the guard has judged the pass, and locks the state for the caller until join_state_release(). Returns
 * false, without the lock, once `cancelled` is set. */
bool join_state_acquire(struct join_state *s, uint64_t pass, const _Atomic bool *cancelled) MUST_USE;
void join_state_release(struct join_state *s);
/* Makes join_state_acquire() notice that `cancelled` has been set. */
void join_state_interrupt(struct join_state *s);
/* These return the counters' states, a hash of all changes that were applied to those states (their *lineage*), and
 * the time that the log has reached. The main thread may read them at any time. The thread that prepares passes must
 * first call join_state_acquire(), unless it only looks counts up with followed_counts_find(). */
struct followed_counts *join_state_counts(const struct join_state *s);
uint64_t join_state_lineage(const struct join_state *s);
const struct log_clock *join_state_clock(const struct join_state *s);

/* ---- notes ---- */

struct pass_note {
    double time;         /* the time of the pass's rows; NaN if it is not known */
    uint64_t lineage;    /* a hash of the counters' state from which the pass's rows got their values */
    struct text changes; /* the pass's changes to the counters */
};
/* Whether each pass of this configuration needs a note, the file with its time and its changes to the counters. */
bool pass_note_is_needed(const struct data_cfg *data);
enum status pass_note_write(const struct settings *settings, uint64_t pass, const struct pass_note *note,
                            struct error *err) MUST_USE;
/* Whether the run has a pass's note file, which holds its time and its changes to the counters, and whether that
 * fits the configuration. If only the run directory `replayed_run` has one, it is copied from there. *lineage gets
 * the hash of the counts from which the pass was made. `replayed_run` and `lineage` may be NULL. */
bool pass_note_find(const struct settings *settings, uint64_t pass, const char *replayed_run, uint64_t *lineage);

#endif
