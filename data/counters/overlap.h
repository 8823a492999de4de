/* How the rows of a run meet the snapshots that it goes on from (snapshots.h), so that a row which
 * both have counts once, and a row that is read again does not see later ones. A finished run asks
 * this of all its files, and a followed job of each delivery.
 *
 * The snapshots cut the time of each group into *eras*. Era 0 begins with nothing, and era e with the
 * state in snapshot e - 1. An era ends where the next snapshot has folded its last event. The
 * group's state comes from its last era alone. The others only give values to rows that come again.
 *
 * A pending event with a mark is recognised by it. If the rows deliver a period again, one with other labels *replaces*
 * the event that it gave before. Otherwise it is a row of its own, such as a late conversion. Other events cannot be recognised one by one, so
 * the rows are noted twice: first for the evidence, and then with the verdict of overlap_are_new(). */
#ifndef MTPS_DATA_COUNTERS_OVERLAP_H
#define MTPS_DATA_COUNTERS_OVERLAP_H

#include "common/base/containers/sets.h"
#include "data/counters/arithmetic/prior.h"
#include "data/counters/arithmetic/reader.h"
#include "data/counters/stored/group_table.h"

enum { OVERLAP_ERAS = COUNTER_MOST_SNAPSHOTS + 1 };
#define OVERLAP_NO_ERA SIZE_MAX

struct overlap_group {
    struct text states[OVERLAP_ERAS];      /* the stored state that begins each era; empty: the group lacks it */
    const uint64_t *marks[OVERLAP_ERAS];   /* the row fingerprints of each state's pending events, or NULL */
    double last_events;                    /* the events of counter_state_last_events() that no row has repeated yet */
    bool has_folded_rows, has_last_folded; /* as counted in struct overlap_evidence */
};

/* What the rows given to overlap_note() have in common with the newest stored states. The figures of different
 * groups add up. */
struct overlap_evidence {
    uint64_t n_rows;
    uint64_t n_old_rows;      /* rows that are no later than the latest row in the stored states */
    uint64_t n_repeated;      /* the stored pending events that rows repeat */
    uint64_t n_folded_groups; /* groups with a row whose event is no later than the last one in their stored totals */
    uint64_t n_last_folded; /* groups with a row whose event has just the time of the last one in their stored totals */
    uint64_t n_last_at_cut; /* the groups of n_last_folded for which that is the latest time of the whole snapshot */
    double seconds_ahead;   /* from the latest row in the stored states to the latest row read now */
};

/* The pending events in one stored snapshot, of the groups that overlap_note() has met. */
struct overlap_pending {
    struct key_set identities;
    uint32_t *unrepeated; /* [identities.n] for each counter_mark_identity(), the events that no row has repeated */
    size_t capacity;
    /* The rows behind the stored pending events, by their group and fingerprint_identity(). It is used only if rows
     * with changed labels replace their events. */
    struct key_set rows;
    struct overlap_marked_row {
        double known;
        uint32_t version;
        uint32_t n_changed; /* the rows read now that have this identity, but repeat no stored event */
    } * marked;             /* [rows.n] */
    size_t max_marked;
};

/* Whether the rows deliver a period again that an earlier run has counted, and when the first such period begins. */
struct redelivery {
    bool happens;
    double from;
};

/* Compares one counter's rows with the states that earlier runs have stored, so that no row counts twice. Set the
 * first members, and zero the rest. */
struct overlap {
    const struct counter_cfg *cfg;
    struct counter_snapshots snapshots; /* the stored counter states; at least one */
    const struct group_table *tables;   /* [snapshots.n] the stored states of the rows' groups, newest first */
    size_t counter;                     /* the counter's index in `tables` */
    struct text columns;                /* the columns of the rows' fingerprints */
    bool are_new; /* old rows are late ones, and not repeats (overlap_are_new()); false until that is known */
    struct redelivery again;
    struct buffer *replaced; /* gets the marks (stored/marks.h) of the stored events that rows replace; or NULL */

    struct key_set keys;
    struct overlap_group *groups; /* [keys.n] */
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
/* Returns the latest of a group's eras whose starting state has folded no event from this time on. Era e starts from
 * snapshot e - 1, and era 0 from nothing. INFINITY gives the last era. */
size_t overlap_era_at(const struct overlap *o, const struct overlap_group *g, double time);
/* Whether the group's stored state at the start of an era already has the event that is known at this time in its
 * totals. */
bool overlap_has_folded(const struct overlap *o, const struct overlap_group *g, size_t era, double known);

/* The era that gives a row its value, and the one that takes its event. Era e continues from stored snapshot e - 1,
 * and era 0 from nothing. An event that becomes known late may belong to a later era than its row. */
struct overlap_eras {
    size_t of_value, of_event; /* each is the index of an era, or OVERLAP_NO_ERA */
    bool is_surplus;           /* rows have repeated all stored events of its time, so the event is new */
};
/* Finds from which stored states a row's value and its event continue. Call it once for each row of the group. */
struct overlap_eras overlap_eras_of(const struct overlap *o, struct overlap_group *g, const struct counter_row *row,
                                    uint64_t tag);
/* The callback with which overlap_divide() gives a row to its eras. The era that computes the row's value gets the
 * tag, and the one that counts its event gets that; one era may get both. */
typedef enum status overlap_taker(void *arg, size_t era, const struct counter_row *row, uint64_t tag,
                                  struct error *err);
enum status overlap_divide(struct overlap_eras eras, const struct counter_row *row, uint64_t tag, overlap_taker *take,
                           void *arg, struct error *err) MUST_USE;

/* ---- rows ---- */

struct overlap_row {
    size_t group;               /* the index in o->groups */
    bool repeats[OVERLAP_ERAS]; /* the row repeats a pending event of the stored state that begins that era */
    bool adds_to_prior;         /* the newest stored prior lacks the row's event */
};
enum status overlap_note(struct overlap *o, const struct counter_row *row, struct overlap_row *out,
                         struct error *err) MUST_USE;

/* Adds a row that is later than counter_snapshot_end() to o->evidence. Such a row needs no stored state, and its
 * event is new to the prior. */
void overlap_note_later(struct overlap *o, double time);
/* Iterate over a group's stored pending events that no row given to overlap_note() has repeated or replaced. Each
 * comes once. */
struct counter_kept overlap_pending_begin(const struct overlap *o, size_t era, uint64_t key);
bool overlap_next_unrepeated(struct overlap *o, size_t era, struct counter_kept *kept, struct counter_event *out);

/* ---- the verdict ---- */

/* Whether rows from this time on reach back into the stored states, so that overlap_are_new() must decide if they
 * are late or repeated. */
bool overlap_needs_verdict(const struct counter_snapshot *newest, double first);
void overlap_evidence_add(struct overlap_evidence *to, const struct overlap_evidence *from);
/* Whether the old rows that match no stored event one by one are new rows that come late. Otherwise the earlier run
 * is taken to have counted them. `first` is the time of the earliest row. */
bool overlap_are_new(const struct overlap *o, const struct overlap_evidence *all, double first);

/* Says why a counter that continues from `newest` may not be exact for rows that begin at the time `first`, or
 * returns NULL. `first_row` is as in struct snapshot_times. */
const char *overlap_warning(const struct counter_snapshot *newest, double first, uint64_t first_row,
                            struct text columns);

#endif
