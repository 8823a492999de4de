/* What the files of the joiner (joiner.h) share.
 *
 *   joiner.c              opening, the columns of the log, changes to the ledger
 *   joiner_sides.c        the versions of side tables
 *   joiner_deliveries.c   beginning, loading and ending deliveries
 *   joiner_passes.c       ending passes, and replaying recorded ones
 *
 * The joiner has its own copy of the ledger (ledger.h), which is one pass ahead of the one in
 * join_state.h. Side tables and events are loaded only when rows are parsed, so replaying a pass whose
 * prepared rows still exist costs nothing. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_JOINER_PARTS_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_JOINER_PARTS_H

#include "data/prepared/follow/joins/delivery.h"
#include "data/prepared/follow/joins/event_log.h"
#include "data/prepared/follow/joins/joiner.h"
#include "data/prepared/follow/joins/side_watch.h"
#include "data/prepared/follow/joins/waiting.h"

/* A delivery whose time is more than so many seconds from those of its pass's other deliveries is taken to be
 * wrongly dated. One that is this far behind the log's current time counts as old. */
enum { DELIVERIES_APART_S = 2 * 3600 };

/* A join of a followed job: a watched side table or an event log, or neither if its rows come from a command alone. */
struct followed_join {
    struct side_watch *side;
    struct event_log *log;
    struct join_id id;
    bool decides; /* the journal predates this event log, so a replay chooses the log's files itself */
};

struct joiner {
    struct joiner_spec spec;
    const struct data_cfg *cfg;
    struct ledger *ledger;
    uint64_t pruned; /* the oldest checkpoint's pass when unused copies of joined files were last deleted */
    struct followed_join *joins;
    struct events **tables;
    struct arena arena;

    /* The members from here to the next blank line hold the side tables, events and counters that rows are parsed
     * with. */
    const struct schema *schema;
    bool misconfigured;
    struct raw_followed followed;
    struct data_cfg data;
    struct arena data_arena;
    bool data_is_current;
    uint64_t version;
    struct counter_reader *counters;
    /* Whether some counter reads a column of an event log. The counters' inputs are then read in a second scan of
     * the delivery, once its events are loaded. */
    bool counts_late_events;
    struct row_scan *scan, *late_scan;

    /* is_loaded: the current delivery's events and counter values are in memory. The members from here to the next
     * blank line describe that delivery. */
    bool is_loaded, said_no_time;
    /* Whether the current delivery is replayed from passes that were recorded without joins. The journal then does
     * not mark its end, so it ends with the first pass whose record does not say that more rows follow (`more`). */
    bool ends_with_record;
    bool is_timed; /* the pass being made includes this delivery's time span already */
    struct delivery delivery;
    size_t file;            /* the delivery's file that is being read */
    struct log_clock clock; /* the log's clock before the current delivery, if that is not replayed */
    double said_far;        /* clock_seconds() at the last warning of times far from the log's current time */
    struct waiting waiting;

    /* The members of this group describe the pass that is being made. */
    uint64_t previous; /* the latest pass that has been finished and handed to training */
    size_t entries;
    struct join_changes changes;
    size_t max_changes;
    struct arena pass_arena,
        finished_arena; /* hold the recorded changes of side tables and events, of this pass and the last */
    struct buffer counted;
    struct time_list firsts, lasts; /* the first and last time of each delivery in the pass */
    struct time_span bulk; /* the time span of the pass's rows, without late ones; valid if `firsts` is not empty */
    const struct pass_record *record; /* the journal's record of the pass being replayed; NULL for a new pass */
    size_t next_change, next_record;
};

enum status joiner_no_memory(struct error *err);
enum status joiner_stopped(struct error *err);

/* Tells the joins the log's columns, which the first file has given, and checks their expressions against those. It
 * is called once. */
enum status joiner_bind(struct joiner *j, const struct layout *layout, struct error *err) MUST_USE;
/* Locks the shared state of joins (join_state_acquire()), once the guard has judged all passes before the one being
 * made. */
bool joiner_acquire(struct joiner *j) MUST_USE;
/* Deletes the run directory's copies of side tables and event files that no pass can need again. */
void joiner_prune(struct joiner *j);

/* Records a new change of the side tables or event files in use: applies it to the ledger (ledger.h), and keeps a
 * copy for the pass's journal record. `expired` is as in ledger_change(). */
enum status joiner_decide(struct joiner *j, struct join_change change, uint64_t *expired, struct error *err) MUST_USE;
/* Replays the changes of side tables and event files that the current pass's journal record lists, as far as they
 * were made before its data file number `entries`. `parses` says that the pass's rows are being parsed again. */
enum status joiner_follow_record(struct joiner *j, size_t entries, bool parses, struct error *err) MUST_USE;

/* Points j->data, the settings with which rows are parsed, at the current copy of each side table, and waits for
 * tables that have no files yet. Without `may_change`, a table is not checked for a new version if the run directory
 * has a copy of its present one. */
enum status joiner_update_sides(struct joiner *j, bool may_change, struct error *err) MUST_USE;
/* Marks j->data, the settings with which rows are parsed, as outdated if this change gives a side table other
 * contents. Call it before ledger_change(). */
void joiner_outdate_sides(struct joiner *j, const struct side_change *change);

/* Closes the readers of the rows' times and counter inputs. They are opened again when they are needed, with the
 * side tables of that time. */
void joiner_close_scans(struct joiner *j);
/* Saves what the current delivery's rows add to the counters. The pass being made will store that in its note file
 * (join_state.h). Files that gave no rows to any pass are left out. */
enum status joiner_note_delivery(struct joiner *j, struct error *err) MUST_USE;

#endif
