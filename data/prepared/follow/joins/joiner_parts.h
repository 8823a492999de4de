/* What the files of the joiner (joiner.h) share.
 *
 *   joiner.c              opening, the columns of the log, changes to the ledger
 *   joiner_sides.c        the versions of side tables
 *   joiner_deliveries.c   beginning, loading and ending deliveries
 *   joiner_passes.c       ending passes, and replaying recorded ones
 *
 * The joiner has a ledger of its own, which is one pass ahead of the state's. Tables in memory
 * follow the ledger only when rows are parsed, so recorded passes that are kept cost nothing. */
#ifndef MTPS_DATA_PREPARED_FOLLOW_JOINS_JOINER_PARTS_H
#define MTPS_DATA_PREPARED_FOLLOW_JOINS_JOINER_PARTS_H

#include "data/prepared/follow/joins/delivery.h"
#include "data/prepared/follow/joins/event_log.h"
#include "data/prepared/follow/joins/joiner.h"
#include "data/prepared/follow/joins/side_watch.h"
#include "data/prepared/follow/joins/waiting.h"

/* If the deliveries of one pass lie further apart, the time of some is wrong. */
enum { DELIVERIES_APART_S = 2 * 3600 };

/* A join of a followed job. It has a side table's watch or an event log, or neither if its rows come from a command
 * alone. */
struct followed_join {
    struct side_watch *side;
    struct event_log *log;
    struct join_id id;
    bool decides; /* the recorded passes were made without this event log */
};

struct joiner {
    struct joiner_spec spec;
    const struct data_cfg *cfg;
    struct ledger *ledger;
    uint64_t pruned; /* the covered pass when copies were last deleted */
    struct followed_join *joins;
    struct events **tables;
    struct arena arena;

    /* The members of this group are what rows are joined with. */
    const struct schema *schema;
    bool misconfigured;
    struct raw_followed followed;
    struct data_cfg data;
    struct arena data_arena;
    bool data_is_current;
    uint64_t version;
    struct counter_reader *counters;
    /* If counters read late events, they have a scan of their own, once those are loaded. */
    bool counts_late_events;
    struct row_scan *scan, *late_scan;

    /* The members of this group describe the ledger's delivery, if `is_loaded`. */
    bool is_loaded, said_no_time;
    /* The delivery is described in no record, and ends with the first record that has no `more`. */
    bool ends_with_record;
    bool is_timed; /* the open pass has the times of this delivery */
    struct delivery delivery;
    size_t file;            /* the delivery's file that is being read */
    struct log_clock clock; /* of the log before the delivery, if that is a new one */
    double said_far;        /* when far times were last reported, by clock_seconds() */
    struct waiting waiting;

    /* The members of this group describe the pass that is being made. */
    uint64_t previous; /* the latest pass that has been handed over */
    size_t entries;
    struct join_changes changes;
    size_t max_changes;
    struct arena pass_arena, finished_arena; /* own this pass's changes, and the last pass's */
    struct buffer counted;
    struct time_list firsts, lasts;   /* the first and last time of each delivery in the pass */
    struct time_span bulk;            /* of all deliveries in the pass, if `firsts` has any */
    const struct pass_record *record; /* of the open pass; NULL unless that is a recorded one */
    size_t next_change, next_record;
};

enum status joiner_no_memory(struct error *err);
enum status joiner_stopped(struct error *err);

/* Ties the joins to the columns of the first file. */
enum status joiner_bind(struct joiner *j, const struct layout *layout, struct error *err) MUST_USE;
/* Acquires the state (join_state_acquire()), once all passes before the open one have been judged. */
bool joiner_acquire(struct joiner *j) MUST_USE;
/* Deletes the copies of tables and events that no pass can need again. */
void joiner_prune(struct joiner *j);

/* Applies a new change, and keeps a copy for the record. `expired` is as in ledger_change(). */
enum status joiner_decide(struct joiner *j, struct join_change change, uint64_t *expired, struct error *err) MUST_USE;
/* Applies the changes that the recorded pass made before this many of its files. `parses` says
 * that its rows are being parsed again. */
enum status joiner_follow_record(struct joiner *j, size_t entries, bool parses, struct error *err) MUST_USE;

/* Makes j->data name the side tables to join with, and waits for those that have no version yet.
 * Unless they `may_change`, tables whose copies exist stay as they are. */
enum status joiner_update_sides(struct joiner *j, bool may_change, struct error *err) MUST_USE;
/* Marks j->data as outdated if a change gives a side table other contents. Call it before the ledger gets the
 * change. */
void joiner_outdate_sides(struct joiner *j, const struct side_change *change);

/* Closes the scans of rows. They are opened again when they are needed, with the side tables of that time. */
void joiner_close_scans(struct joiner *j);
/* Adds the rows of the delivery's files that were taken to the note of the open pass. */
enum status joiner_note_delivery(struct joiner *j, struct error *err) MUST_USE;

#endif
