/* Handles rows that overlap in time with the counter states that earlier runs have stored, the *snapshots*
 * (snapshots.h). A row that was counted before must not count twice, and a row that is read again must not see the
 * events of later rows. A finished run checks all its files, and a followed job each delivery.
 *
 * The snapshots cut each group's time into *eras*. Era 0 starts from an empty state, and era e from the state in
 * snapshot e - 1. An era ends with the last event that the next snapshot has summed into its totals. Only the last
 * era gives the group's new state. The others only give counter values to rows that are read again.
 *
 * A state keeps its latest events one by one (*pending*), each with a hash of its row, so a row that repeats one is
 * recognised. Such a row may come with other labels. If its whole time span is delivered again, it *replaces* its
 * earlier event. Otherwise it counts as a new row, such as a late conversion.
 *
 * Older events are only in the totals, and cannot be recognised one by one. So the rows pass through overlap_note()
 * twice. The first time collects statistics, from which overlap_are_new() decides whether all such old rows are
 * repeats or late arrivals. The second time applies that decision. */
#ifndef MTPS_DATA_COUNTERS_OVERLAP_H
#define MTPS_DATA_COUNTERS_OVERLAP_H

#include "common/base/containers/sets.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/arithmetic/reader.h"
#include "data/counters/stored/group_table.h"

enum { OVERLAP_ERAS = COUNTER_MOST_SNAPSHOTS + 1 };
#define OVERLAP_NO_ERA SIZE_MAX

struct overlap_group {
    struct text states[OVERLAP_ERAS];      /* [0] is empty; [e] is the group's state in snapshot e - 1, if any */
    const uint64_t *marks[OVERLAP_ERAS];   /* for each state: row hashes of its pending events, or NULL */
    double last_events;                    /* events at the newest totals' last time that no row has repeated yet */
    bool has_folded_rows, has_last_folded; /* the group is already in n_folded_groups, in n_last_folded */
};

/* Statistics on how far the rows being counted overlap with the counter states that the latest earlier run has
 * stored. overlap_note() collects them. overlap_are_new() decides from them whether the old rows are repeats or late
 * arrivals. The statistics of different groups can be added. */
struct overlap_evidence {
    uint64_t n_rows;
    uint64_t n_old_rows;      /* rows that are no later than the last row that earlier runs have counted */
    uint64_t n_repeated;      /* rows that repeat one of the latest events, which are stored one by one */
    uint64_t n_folded_groups; /* groups with a row that is old enough to be in their stored totals */
    uint64_t n_last_folded;   /* groups with a row at exactly the time of the last event in their stored totals */
    uint64_t n_last_at_cut;   /* those of n_last_folded where that time also ends the earlier run's log */
    double seconds_ahead;     /* how much later the log ends now than in the stored states */
};

/* An index of the latest events in a stored snapshot of counter states: those that are stored one by one, and not
 * yet summed up. New rows are matched against them. It covers only the groups of the rows given to overlap_note(). */
struct overlap_pending {
    struct key_set identities;
    uint32_t *unrepeated; /* [identities.n] for each event hash: stored events that no row has repeated yet */
    size_t capacity;
    /* The rows from which the stored events came, each as a hash of its group and its columns without the labels
     * (fingerprint_identity()). It is used only when a time span is delivered again, to find the event that a row
     * with corrected labels replaces. */
    struct key_set rows;
    struct overlap_marked_row {
        double known;
        uint32_t version;
        uint32_t n_changed; /* how often this row has come again with other labels */
    } * marked;             /* [rows.n] what is known of each row in `rows` */
    size_t max_marked;
};

/* Tells whether the rows read now are a second delivery of time spans that an earlier run has counted. `from` is
 * when the first such span begins. */
struct redelivery {
    bool happens;
    double from;
};

/* Compares one counter's rows with the states that earlier runs have stored, so that no row counts twice. Set the
 * first members, and zero the rest. */
struct overlap {
    const struct counter_cfg *cfg;
    struct counter_snapshots snapshots; /* the stored counter states; at least one */
    const struct group_table *tables;   /* [snapshots.n] each snapshot's states of these rows' groups, newest first */
    size_t counter;                     /* the counter's index in `tables` */
    struct text columns;                /* the names of the columns that are hashed to recognise a repeated row */
    bool are_new; /* rows from already counted times are late arrivals, not repeats; false until known */
    struct redelivery again;
    struct buffer *replaced; /* NULL, or receives the stored events that rows with changed labels replace */

    struct key_set keys;
    struct overlap_group *groups; /* [keys.n] the stored states of the group with each key */
    size_t max_groups;
    struct overlap_pending pending[OVERLAP_ERAS];
    struct overlap_evidence evidence;
};
void overlap_close(struct overlap *o);
/* Forgets the groups that overlap_note() has met, but keeps o->evidence. */
void overlap_clear(struct overlap *o);

static inline const struct counter_snapshot *overlap_newest(const struct overlap *o)
{
    return &o->snapshots.v[o->snapshots.n - 1];
}

/* ---- eras ---- */

struct overlap_group overlap_group_of(const struct overlap *o, uint64_t key, const uint64_t *parts);
/* Chooses the stored state from which a group's row of this time is counted: the newest one whose totals have only
 * earlier events. Returns its *era*: e for the state in snapshot e - 1, or 0 for an empty state. The time INFINITY
 * gives the newest state that the group has. */
size_t overlap_era_at(const struct overlap *o, const struct overlap_group *g, double time);
/* Whether a group's stored totals are assumed to include already an event that became known at the time `known`.
 * `era` selects the stored state: e is the one in snapshot e - 1. The answer is always false if the old rows were
 * found to be late arrivals (o->are_new). */
bool overlap_has_folded(const struct overlap *o, const struct overlap_group *g, size_t era, double known);

/* Which of a group's stored states gives a row its counter value, and to which one the row's event is added. Each is
 * named by its *era*: e for the state in snapshot e - 1, and 0 for an empty state. The two may differ, because an
 * event can become known long after its row. */
struct overlap_eras {
    size_t of_value, of_event; /* the eras for the row's value and for its event, or OVERLAP_NO_ERA */
    bool is_surplus;           /* the event is new: other rows have used up all stored events of its time */
};
/* Chooses the stored state that gives a row its counter value, and the one to which its event is added. Call it once
 * for each row of the group, because it counts the rows that match stored events. */
struct overlap_eras overlap_eras_of(const struct overlap *o, struct overlap_group *g, const struct counter_row *row,
                                    uint64_t tag);
/* A callback to which overlap_divide() passes a row, with the stored state (`era`) from which it is counted. It is
 * called with the row's `tag` for the era that computes the row's counter value, and with the row's event for the
 * era that counts that event. If the two eras are the same, one call may do both. */
typedef enum status overlap_taker(void *arg, size_t era, const struct counter_row *row, uint64_t tag,
                                  struct error *err);
enum status overlap_divide(struct overlap_eras eras, const struct counter_row *row, uint64_t tag, overlap_taker *take,
                           void *arg, struct error *err) MUST_USE;

/* ---- rows ---- */

struct overlap_row {
    size_t group;               /* the index in o->groups */
    bool repeats[OVERLAP_ERAS]; /* by era: the row repeats an event that this stored state keeps one by one */
    bool adds_to_prior;         /* no earlier run has counted the event, so it also enters a mean's prior */
};
enum status overlap_note(struct overlap *o, const struct counter_row *row, struct overlap_row *out,
                         struct error *err) MUST_USE;

/* Counts a row in o->evidence that is later than everything in the stored states (counter_snapshot_end()). Such a
 * row cannot be a repeat, so no stored state is looked up, and its event is new to the counter's learnt prior too. */
void overlap_note_later(struct overlap *o, double time);
/* These two iterate over the latest events in a group's stored state, which are kept one by one and are not in its
 * totals yet. They skip each event that a row given to overlap_note() has repeated or replaced, and return every
 * other event once. */
struct counter_kept overlap_pending_begin(const struct overlap *o, size_t era, uint64_t key);
bool overlap_next_unrepeated(struct overlap *o, size_t era, struct counter_kept *kept, struct counter_event *out);

/* ---- the verdict ---- */

/* Whether rows that begin at the time `first` lie partly in the time that earlier runs have counted, so that
 * overlap_are_new() must decide if they are late arrivals or repeats. */
bool overlap_needs_verdict(const struct counter_snapshot *newest, double first);
void overlap_evidence_add(struct overlap_evidence *to, const struct overlap_evidence *from);
/* Decides about the rows that lie in the time which an earlier run has counted, but cannot be matched with single
 * stored events. Returns true if they are late arrivals, which must be counted, and false if the earlier run is
 * taken to have counted them. `first` is the time of the earliest row. */
bool overlap_are_new(const struct overlap *o, const struct overlap_evidence *all, double first);

/* Returns a warning that a counter may be inexact, because the rows overlap in time with its newest stored states;
 * or NULL. `first` is the earliest time of the rows. `first_row` is the smallest row hash (fingerprint) among the
 * rows of that time, and `columns` names the columns that were hashed. */
const char *overlap_warning(const struct counter_snapshot *newest, double first, uint64_t first_row,
                            struct text columns);

#endif
