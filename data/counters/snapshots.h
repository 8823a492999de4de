/* What counters go on from after a hot start: the states that earlier runs have left.
 *
 * A *snapshot* has the states of all groups of one counter. It keeps its latest events pending
 * (data/counters/arithmetic/state.h), so that a run which reads their rows again can tell them from
 * new ones, whatever has become of the files. Events that it has folded cannot be told apart. A row
 * that is not later than those is served by the snapshot before, or else by an empty one.
 *
 * Different rows may give equal events, above all if times are coarse. So a pending event has a
 * *mark*, with the fingerprint of its row (data/counters/arithmetic/reader.h). One without a mark is
 * taken to be repeated by any equal event.
 *
 * The bytes of a *past* are a series of snapshots, with those of one counter in the order of their
 * age. Checkpoints store them. Their address is a multiple of 8. */
#ifndef MTPS_DATA_COUNTERS_SNAPSHOTS_H
#define MTPS_DATA_COUNTERS_SNAPSHOTS_H

#include "data/counters/arithmetic/past.h"
#include "data/counters/arithmetic/state.h"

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
    /* The smallest fingerprints of the rows at the times `origin` and `first`; 0: not known. */
    uint64_t origin_row, first_row;
};

struct counter_mark {
    uint64_t event; /* counter_event_fingerprint() */
    uint64_t row;
};

struct counter_marks {
    const struct counter_mark *v;
    size_t n;
    struct text columns; /* of the rows' fingerprints, each name with its zero */
};

struct counter_snapshot {
    uint64_t definition; /* counter_definition() */
    struct snapshot_times times;
    size_t n;                   /* groups, and the prior if there is one */
    const uint64_t *keys;       /* [n] ascending */
    const uint64_t *ends;       /* [n] of the states */
    struct text bytes;          /* all of it */
    struct counter_marks marks; /* ascending */
    double
        unmarked; /* the time of the latest pending event without a mark, or -INFINITY */
};

/* That of a run without rows. */
struct counter_snapshot counter_snapshot_empty(void);

enum { COUNTER_MOST_SNAPSHOTS = 2 };
struct counter_snapshots {
    struct counter_snapshot v[COUNTER_MOST_SNAPSHOTS]; /* the oldest first */
    size_t n;
};

/* Whether untrusted bytes are safe for the functions below, with the counters of `data`. */
bool counter_past_is_valid(const struct data_cfg *data, struct text past);
struct counter_snapshots counter_past_find(struct text past,
                                           const struct counter_cfg *cfg);
/* Appends a snapshot to `past` as one of the counter that continues it (arithmetic/continued.h). */
void counter_past_hand_on(const struct counter_snapshot *s,
                          const struct counter_cfg *heir, struct buffer *past);

/* The columns of the marks in the last snapshot. */
struct text counter_past_columns(struct text past);

/* Whether its marks have fingerprints of these columns. */
bool counter_snapshot_has_columns(const struct counter_snapshot *s, struct text columns);

/* The index of a group, or SIZE_MAX. */
size_t counter_snapshot_place(const struct counter_snapshot *s, uint64_t key);
struct text counter_snapshot_state(const struct counter_snapshot *s, size_t place);
/* A group's state, which is empty if the snapshot has none. */
struct text counter_snapshot_find(const struct counter_snapshot *s, uint64_t key);

/* Whether rows from this time on leave out some of the snapshot's folded events, while they are too
 * early to be served by it. */
bool counter_snapshot_is_cut_at(const struct counter_snapshot *s, double time);

/* Whether rows begin at a time at which the snapshot's have begun, but with another row, and it
 * cannot tell which of them are new. `row` is as snapshot_times.first_row. */
bool counter_snapshot_has_other_rows_at(const struct counter_snapshot *s, double time,
                                        uint64_t row);

/* Equal events of one group have the same fingerprint. */
uint64_t counter_event_fingerprint(uint64_t key, const struct counter_event *e);

/* Whether rows from this time on, with fingerprints of these columns, meet pending events that can
 * only be compared by their group, time and value. */
bool counter_snapshot_is_vague_at(const struct counter_snapshot *s, struct text columns,
                                  double time);

/* The *identity* of an event that a row with this fingerprint has given. With the fingerprint 0, it
 * is that of an equal event without a mark. */
uint64_t counter_mark_identity(struct counter_mark mark);

/* Goes through the pending events of one group. The members are private. */
struct counter_kept {
    struct counter_unfolded events;
    uint64_t key, previous;
    struct counter_marks marks;
    size_t at;
};
/* The marks count only if their fingerprints are of these columns. */
struct counter_kept counter_kept_begin(const struct counter_cfg *cfg,
                                       const struct counter_snapshot *s, uint64_t key,
                                       struct text columns);
/* mark->row is 0 for an event without a mark. */
bool counter_kept_next(struct counter_kept *k, struct counter_event *event,
                       struct counter_mark *mark);

/* ---- writing ---- */

/* Sorts a buffer of the marks of a run's rows, and adds those of the snapshot that it went on from
 * which no row has repeated. `earlier` may be NULL. The result points into the buffer. */
enum status counter_marks_unite(struct buffer *marks, struct text columns,
                                const struct counter_snapshot *earlier,
                                struct counter_marks *out, struct error *err) MUST_USE;

/* Appends a group to a list of groups. Lists may be joined end to end. */
void counter_groups_add(struct buffer *groups, uint64_t key, struct text state);
/* Appends the snapshot of such a list to a past. It works out times.folded. Of the marks, which
 * ascend, it keeps those of pending events. */
enum status counter_past_add(const struct counter_cfg *cfg, struct snapshot_times times,
                             struct text groups, struct counter_marks marks,
                             struct buffer *past, struct error *err) MUST_USE;

/* Appends the snapshots of the counters of `data`, without the groups in which an `of` that is just
 * this column has one of the values. The other groups pass through counter_state_erase(). */
enum status counter_past_erase(const struct data_cfg *data, struct text past,
                               struct erased_parts erased, struct buffer *out,
                               struct error *err) MUST_USE;

#endif
