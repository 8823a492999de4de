/* What counters go on from after a hot start: the states that earlier runs have left.
 *
 * A *snapshot* has the states of all groups of one counter. It keeps its latest events pending
 * (data/feature/counters/state.h), so that a run which reads their rows again can tell them from
 * new ones, whatever has become of the files. Events that it has folded cannot be told apart. A row
 * that is not later than those is served by the snapshot before, or else by an empty one.
 *
 * The bytes of a *past* are a series of snapshots, with those of one counter in the order of their
 * age. Checkpoints store them. Their address is a multiple of 8. */
#ifndef MTPS_DATA_RAW_JOIN_COUNTER_PAST_H
#define MTPS_DATA_RAW_JOIN_COUNTER_PAST_H

#include "data/feature/counters/state.h"

/* Tells whether a row at this time does not count, because its `column` has the value with this
 * counter_part(). */
typedef bool counter_skips(const void *arg, const char *column, uint64_t part,
                           double time);

/* data_cfg.counter_past */
struct counter_past {
    struct text snapshots;
    counter_skips *skips; /* NULL: no id is erased */
    const void *arg;
    double until;  /* a later row is in no snapshot, and is not skipped */
    uint64_t hash; /* of all this; 0 if it changes no value */
};

/* Whether a row of the group with these parts[cfg->of.n] is skipped. The past may be NULL. */
bool counter_past_skips(const struct counter_past *past, const struct counter_cfg *cfg,
                        const uint64_t *parts, double time);

/* ---- reading ---- */

/* A time is NaN if it is not known. */
struct snapshot_times {
    double origin; /* of the earliest row that the snapshot holds */
    double first;  /* of the earliest row that the run which made it has read */
    double latest; /* of the latest row that it holds */
    double
        folded; /* when the latest folded event became known; -INFINITY: none is folded */
};

struct counter_snapshot {
    uint64_t definition; /* counter_definition() */
    struct snapshot_times times;
    size_t n;             /* groups, and the prior if there is one */
    const uint64_t *keys; /* [n] ascending */
    const uint64_t *ends; /* [n] of the states */
    struct text bytes;    /* all of it */
};

enum { COUNTER_MOST_SNAPSHOTS = 2 };
struct counter_snapshots {
    struct counter_snapshot v[COUNTER_MOST_SNAPSHOTS]; /* the oldest first */
    size_t n;
};

/* Whether untrusted bytes are safe for the functions below, with the counters of `data`. */
bool counter_past_is_valid(const struct data_cfg *data, struct text past);
struct counter_snapshots counter_past_find(struct text past,
                                           const struct counter_cfg *cfg);

/* The index of a group, or SIZE_MAX. */
size_t counter_snapshot_place(const struct counter_snapshot *s, uint64_t key);
struct text counter_snapshot_state(const struct counter_snapshot *s, size_t place);
/* A group's state, which is empty if the snapshot has none. */
struct text counter_snapshot_find(const struct counter_snapshot *s, uint64_t key);

/* Whether rows from this time on leave out some of the snapshot's folded events, while they are too
 * early to be served by it. */
bool counter_snapshot_is_cut_at(const struct counter_snapshot *s, double time);

/* Equal events of one group have the same fingerprint. */
uint64_t counter_event_fingerprint(uint64_t key, const struct counter_event *e);

/* ---- writing ---- */

/* Appends a group to a list of groups. Lists may be joined end to end. */
void counter_groups_add(struct buffer *groups, uint64_t key, struct text state);
/* Appends the snapshot of such a list to a past. It works out times.folded. */
enum status counter_past_add(const struct counter_cfg *cfg, struct snapshot_times times,
                             struct text groups, struct buffer *past,
                             struct error *err) MUST_USE;

/* Values of one column, by their counter_part(). */
struct erased_parts {
    const char *column;
    const uint64_t *sorted;
    size_t n;
};
/* Appends the snapshots of the counters of `data`, without the groups in which an `of` that is just
 * this column has one of the values. */
enum status counter_past_erase(const struct data_cfg *data, struct text past,
                               struct erased_parts erased, struct buffer *out,
                               struct error *err) MUST_USE;

#endif
