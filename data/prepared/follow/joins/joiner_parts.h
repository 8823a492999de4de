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
    bool decides; /* a replayed pass records no files of this event log, so they are chosen anew */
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
    /* Whether the delivery is being replayed from a journal that was written while the job had no joins. Such a
     * journal has no record of where a delivery ends. So the delivery ends with the first pass whose record lacks
     * the flag `more`, which says that more rows follow. */
    bool ends_with_record;
    bool is_timed; /* the current delivery's times are already in `firsts`, `lasts` and `bulk` */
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
        finished_arena; /* memory for the lists of changed joined files: of this pass, and of the last */
    struct buffer counted;
    struct time_list firsts, lasts; /* the earliest and latest row time of each delivery in the pass being made */
    struct time_span bulk; /* the time span of the pass's rows, without late rows; unset while `firsts` is empty */
    const struct pass_record *record; /* the journal's record of the pass being replayed; NULL for a new pass */
    size_t next_change, next_record;
};

enum status joiner_no_memory(struct error *err);
enum status joiner_stopped(struct error *err);

/* Tells the joins the log's columns, which the first file has given, and checks their expressions against those. It
 * is called once. */
enum status joiner_bind(struct joiner *j, const struct layout *layout, struct error *err) MUST_USE;
/* Waits until the guard has judged all passes before the one being made, and then locks the state that the joins
 * share with the training thread (join_state_acquire()). Returns false, without the lock, if the job is cancelled
 * meanwhile. */
bool joiner_acquire(struct joiner *j) MUST_USE;
/* Deletes the run directory's copies of side tables and event files that no pass can need again. */
void joiner_prune(struct joiner *j);

/* Records a new change of the side tables or event files in use: applies it to the ledger (ledger.h), and keeps a
 * copy for the pass's journal record. `expired` is as in ledger_change(). */
enum status joiner_decide(struct joiner *j, struct join_change change, uint64_t *expired, struct error *err) MUST_USE;
/* For a pass that is replayed from the journal: applies the changes of side tables and event files that its record
 * lists, up to those made when `entries` of its data files had been read. `parses` says that the pass's rows are
 * being parsed again, so that what they add to the counters must be saved too. */
enum status joiner_follow_record(struct joiner *j, size_t entries, bool parses, struct error *err) MUST_USE;

/* Makes j->data, the settings with which rows are parsed, name the run directory's current copy of each side table.
 * It waits for a table that has no files yet. With `may_change`, it also looks for a new version of each table.
 * Without it, it does so only for a table whose copy is missing. */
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
