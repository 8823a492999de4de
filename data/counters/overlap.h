/* Handles rows that overlap in time with the counter states that earlier runs have stored (snapshots.h). A row that
 * was counted before must not count twice, and a row that is read again must not see the events of later rows. A
 * finished run checks all its files, and a followed job each delivery.
 *
 * The stored snapshots cut each group's time into *eras*. Era 0 starts from an empty state, and era e from the state
 * in snapshot e - 1. An era ends with the last event that the next snapshot has added to its totals. Only the last
 * era gives the group's new state. The others only give counter values to rows that are read again.
 *
 * A state keeps its latest events one by one (*pending*), and their rows' fingerprints tell which rows repeat them.
 * If a time span is delivered again, a row with other labels *replaces* the event that it gave before. Otherwise it
 * is a row of its own, such as a late conversion. Older events cannot be recognised one by one. So the rows pass
 * through overlap_note() twice: first to collect statistics, from which overlap_are_new() decides whether they are
 * repeats, and then with that decision. */
#ifndef MTPS_DATA_COUNTERS_OVERLAP_H
#define MTPS_DATA_COUNTERS_OVERLAP_H

#include "common/base/containers/sets.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/arithmetic/reader.h"
#include "data/counters/stored/group_table.h"

enum { OVERLAP_ERAS = COUNTER_MOST_SNAPSHOTS + 1 };
#define OVERLAP_NO_ERA SIZE_MAX

struct overlap_group {
    struct text states[OVERLAP_ERAS];      /* no state, then the group's state in each stored snapshot, if any */
    const uint64_t *marks[OVERLAP_ERAS];   /* for each state, the fingerprints of its unsummed rows, or NULL */
    double last_events;                    /* the latest events in the stored totals that no row has matched yet */
    bool has_folded_rows, has_last_folded; /* whether overlap_evidence has counted this group yet */
};

/* Statistics on how the rows read now (overlap_note()) overlap with a counter's newest stored states.
 * overlap_are_new() decides from them whether the rows are repeats. The figures of different groups add up. */
struct overlap_evidence {
    uint64_t n_rows;
    uint64_t n_old_rows;      /* rows that are no later than the last row that earlier runs have counted */
    uint64_t n_repeated;      /* rows that repeat one of the latest events, which are stored one by one */
    uint64_t n_folded_groups; /* groups with a row so old that their stored totals may include it */
    uint64_t n_last_folded;   /* groups with a row at exactly the time of the last event in their stored totals */
    uint64_t n_last_at_cut;   /* groups of n_last_folded whose row has the earlier run's last time */
    double seconds_ahead;     /* from the latest row in the stored states to the latest row read now */
};

/* An index of the latest events in a stored snapshot of counter states: those that are stored one by one, and not
 * yet summed up. New rows are matched against them. It covers only the groups of the rows given to overlap_note(). */
struct overlap_pending {
    struct key_set identities;
    uint32_t *unrepeated; /* [identities.n] how many stored events of each identity no row has matched yet */
    size_t capacity;
    /* The rows that gave these stored events, keyed by their group and a fingerprint without their labels
     * (fingerprint_identity()). It is used only if a row that comes again with other labels replaces its old event. */
    struct key_set rows;
    struct overlap_marked_row {
        double known;
        uint32_t version;
        uint32_t n_changed; /* how many rows read now are this stored row with other labels */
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
    struct text columns;                /* the columns of the rows' fingerprints */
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
/* Whether an event that became known at this time is taken to be in the totals of a group's stored state already.
 * `era` chooses the state: e stands for snapshot e - 1. It is false if the rows are late arrivals (o->are_new). */
bool overlap_has_folded(const struct overlap *o, const struct overlap_group *g, size_t era, double known);

/* Which of a group's stored states gives a row its counter value, and to which one the row's event is added. Each is
 * named by its *era*: e for the state in snapshot e - 1, and 0 for an empty state. The two may differ, because an
 * event can become known long after its row. */
struct overlap_eras {
    size_t of_value, of_event; /* for the row's value, and its event; OVERLAP_NO_ERA: it has none */
    bool is_surplus;           /* the event is new: other rows have matched all stored events of its time */
};
/* Chooses the stored state that gives a row its counter value, and the one to which its event is added. Call it once
 * for each row of the group, because it counts the rows that match stored events. */
struct overlap_eras overlap_eras_of(const struct overlap *o, struct overlap_group *g, const struct counter_row *row,
                                    uint64_t tag);
/* The callback with which overlap_divide() hands a row to the stored state, or *era*, that it continues. The era
 * that computes the row's counter value gets the row with its `tag`. The era that counts its event gets it with that
 * event. One era may get both. */
typedef enum status overlap_taker(void *arg, size_t era, const struct counter_row *row, uint64_t tag,
                                  struct error *err);
enum status overlap_divide(struct overlap_eras eras, const struct counter_row *row, uint64_t tag, overlap_taker *take,
                           void *arg, struct error *err) MUST_USE;

/* ---- rows ---- */

struct overlap_row {
    size_t group;               /* the index in o->groups */
    bool repeats[OVERLAP_ERAS]; /* by era: the row repeats an event that this stored state keeps one by one */
    bool adds_to_prior;         /* the event is not counted yet, so it is added to the counter's learnt prior */
};
enum status overlap_note(struct overlap *o, const struct counter_row *row, struct overlap_row *out,
                         struct error *err) MUST_USE;

/* Counts a row in o->evidence that is later than everything in the stored states (counter_snapshot_end()). Such a
 * row cannot be a repeat, so no stored state is looked up, and its event is new to the counter's learnt prior too. */
void overlap_note_later(struct overlap *o, double time);
/* Iterate over the latest events of a group's stored state, which it keeps one by one. Events that a row given to
 * overlap_note() has repeated or replaced are skipped. Each of the others comes once. */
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

/* Returns a warning if a counter may be inexact because the rows, which begin at the time `first`, overlap with its
 * newest stored states; or else NULL. `first_row` is the smallest fingerprint of the rows at that time, and
 * `columns` are those that the fingerprints cover. */
const char *overlap_warning(const struct counter_snapshot *newest, double first, uint64_t first_row,
                            struct text columns);

#endif
