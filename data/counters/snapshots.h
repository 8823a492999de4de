/* The counter states that earlier runs have stored, from which a hot start continues counting.
 *
 * A *snapshot* has the states of all groups of one counter. Each state keeps its latest events one by one
 * (*pending*; data/counters/arithmetic/state.h), so that a run which reads their rows again can tell them from new
 * ones, whatever has become of the files. Older events are *folded* into totals, and cannot be told apart. A row
 * that is not later than those would see its own future in them, so it gets its value from the snapshot before, or
 * else from an empty one.
 *
 * Different rows may give equal events, above all if times are coarse. So a pending event has a *mark*, with the
 * fingerprint of its row (data/counters/arithmetic/reader.h). One without a mark is taken to be repeated by any
 * equal event.
 *
 * The states lie in *blocks*, in the files of stored/state_files.h. In memory, a snapshot is only a summary and the
 * list of its blocks. A *past* is a series of snapshots as bytes, with those of one counter in the order of their
 * age. Its address is a multiple of 8. docs/spec/counter-rules.md has the format. */
#ifndef MTPS_DATA_COUNTERS_SNAPSHOTS_H
#define MTPS_DATA_COUNTERS_SNAPSHOTS_H

#include "data/counters/arithmetic/past.h"
#include "data/counters/arithmetic/state.h"

/* Whether a row does not count because one of its `of` values is an erased id. parts[cfg->of.n] are the hashes of
 * these values. `past` may be NULL. */
bool counter_past_skips(const struct counter_past *past, const struct counter_cfg *cfg, const uint64_t *parts,
                        double time);

/* ---- reading ---- */

/* The times of the rows in a snapshot, which is one counter's stored states. Each is NaN if it is not known. */
struct snapshot_times {
    double origin; /* the time of the earliest row that the snapshot holds */
    double first;  /* the time of the earliest row read by the run that wrote the snapshot */
    double latest; /* the time of the latest row that the snapshot holds */
    double folded; /* when the newest event in the groups' totals became known; or -INFINITY */
    /* Identify the earliest row of the snapshot (at time `origin`), and the earliest row read by the run that wrote
     * it (at time `first`). Each is the smallest row fingerprint at that time, or 0 if unknown. They show whether a
     * later run's files begin with the same row. */
    uint64_t origin_row, first_row;
};

/* Where one block of counter states is stored. The block has the states, for one or more counters, of a range of
 * groups: those for which the upper 32 bits of the group's hash lie from `first` to `last` (stored/group_table.h). */
struct snapshot_block {
    uint64_t file, offset, bytes, checksum;
    uint32_t first, last;
};

enum { SNAPSHOT_PERIOD_S = 600 };
struct snapshot_period {
    double begin;
    uint64_t n_pending;
};

/* What is known of a counter's stored states without reading them. The totals of different groups add up. */
struct snapshot_totals {
    uint64_t n_groups, state_bytes, n_marks;
    uint64_t n_pending; /* events up to times.latest that are stored one by one, to recognise repeats */
    uint64_t n_latest;  /* how many of the n_pending events have the time of the latest row */
    double unmarked;    /* the time of the newest event whose row is unknown (no fingerprint); or -INFINITY */
    double reach;       /* the latest time of any counted row or summed event; may exceed times.latest */
};

struct counter_snapshot {
    uint64_t definition; /* the counter's counter_definition() */
    struct snapshot_times times;
    struct snapshot_totals totals;
    size_t slot;                         /* which of the states that the files store for each group is this counter's */
    bool is_by_key;                      /* groups are stored by their key alone, without a hash for each `of` column */
    const struct snapshot_block *blocks; /* [n_blocks] in the order of their groups' hashes */
    const struct snapshot_period *periods;
    size_t n_blocks, n_periods;
    struct text prior;   /* the state of the learnt prior, towards which means are smoothed; or empty */
    struct text columns; /* the columns that the stored row fingerprints cover, each name ended by a zero byte */
};

/* Returns a snapshot of counter states that holds no rows. */
struct counter_snapshot counter_snapshot_empty(void);

enum { COUNTER_MOST_SNAPSHOTS = 2 };
struct counter_snapshots {
    struct counter_snapshot v[COUNTER_MOST_SNAPSHOTS]; /* the oldest first */
    size_t n;
};

/* Whether untrusted bytes are a series of snapshots that is safe for the functions below. The blocks of states that
 * they point to are checked when they are read. */
bool counter_past_is_valid(struct text past);
/* Takes the first snapshot off the bytes. False if they do not begin with a whole one. */
bool counter_past_next(struct text *rest, struct counter_snapshot *out);
bool counter_past_uses_file(struct text past, uint64_t file);
struct counter_snapshots counter_past_find(struct text past, const struct counter_cfg *cfg);
/* Appends a counter's stored states to the series of snapshots `past`, relabelled as those of the counter `heir`.
 * That is a counter of a new configuration which continues from them (arithmetic/continued.h). */
void counter_past_hand_on(const struct counter_snapshot *s, const struct counter_cfg *heir, struct buffer *past);

/* Returns the columns that the row fingerprints cover in the last snapshot of `past`. */
struct text counter_past_columns(struct text past);

/* Whether the row fingerprints in a counter's stored states cover just these columns. */
bool counter_snapshot_has_columns(const struct counter_snapshot *s, struct text columns);

/* Returns the latest time that a counter's stored states cover. A row after it has not been counted yet, and its
 * value may use the states' totals without seeing its own future. */
double counter_snapshot_end(const struct counter_snapshot *s);
/* Whether new rows that begin at `time` start in the middle of the period that the stored counter states have summed
 * up. Their counter values are then inexact either way: continuing from the states would count later events, and
 * starting from zero would miss earlier ones. */
bool counter_snapshot_is_cut_at(const struct counter_snapshot *s, double time);

/* Whether it is unclear which of a new run's rows the stored counter states include. That is so if the new rows
 * begin at the same `time` as the counted ones, but with a different row, and the states no longer list their events
 * one by one. `row` identifies the first new row: it is the smallest row fingerprint at that time. */
bool counter_snapshot_has_other_rows_at(const struct counter_snapshot *s, double time, uint64_t row);

/* Whether new rows that begin at `time` overlap with stored events that cannot be traced to their rows. That is so
 * for events without a row fingerprint, and for all if the fingerprints hash other columns than `columns`. Such
 * events are matched only by group, time and value, so a new row may be mistaken for a repeat. */
bool counter_snapshot_is_vague_at(const struct counter_snapshot *s, struct text columns, double time);

/* ---- writing ---- */

/* Appends a snapshot to the serialised series of snapshots in `past`. If memory is short, the buffer is marked as
 * failed. */
void counter_past_add(const struct counter_snapshot *s, struct buffer *past);
/* Merges the snapshots in `parts`, each of which has one counter's states for a different set of groups. It appends
 * the result to the series of snapshots `past`. */
enum status counter_past_unite(struct text parts, const struct counter_cfg *cfg, struct text prior, struct buffer *past,
                               struct error *err) MUST_USE;

#endif
