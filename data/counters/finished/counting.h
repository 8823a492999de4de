/* The steps of counting that follow the scans, on all threads of all members. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_COUNTING_H
#define MTPS_DATA_COUNTERS_FINISHED_COUNTING_H

#include "data/counters/finished/bins.h"

/* Asks for the states after the training files as snapshots. Each member writes those of its own groups into
 * one file. */
struct counter_keeper {
    const size_t *which; /* [n] indices into data->counters */
    size_t n;
    struct text columns;           /* the columns that the marks' fingerprints cover */
    uint64_t most_pending;         /* the latest events stay pending, up to about so many; 0: only those that must */
    const char *folder;            /* a folder for the files, which all members share */
    bool is_named;                 /* the files get names; only a single process can do without */
    bool is_for_bundle;            /* the states get no marks, and `columns` is not read */
    struct state_watcher *watcher; /* sees this member's file as it is written; or NULL */

    /* The result, at the leader. The snapshots are empty until there is one. */
    struct buffer snapshots;
    struct state_files files;
};
/* Drops the result. */
void counter_keeper_clear(struct counter_keeper *k);

/* The counting of a finished log's files. Set the first members, and job.plan, job.cut and where the results go.
 * Zero the rest. */
struct file_counting {
    const struct raw_assignment *assignment;
    struct counter_keeper *keeper; /* asks for the states as snapshots; or NULL */
    bool holds_back;               /* a `where` selects the rows that count */
    struct bins_job job;

    struct arena arena;
    struct counter_records records;
    struct counter_timeline timeline;
    struct buffer *prior_bytes; /* [plan->n] */
    struct bin_worker *workers;
    size_t n_workers;
    struct record_exchange exchange;
};
/* Makes the records ready for the scans. Close the counting even if this fails. */
enum status file_counting_open(struct file_counting *g, struct error *err) MUST_USE;
void file_counting_close(struct file_counting *g);

/* Whether some rows are no later than the snapshots. Call this and the later functions after
 * counter_records_finish(). */
bool file_counting_has_old_rows(const struct file_counting *g);
/* Returns the new snapshot's times, except `folded`, for the plan's counter i, which is of this family. */
struct snapshot_times file_counting_times(const struct file_counting *g, size_t family, size_t i);
/* Computes all values and states that were asked for. Collective. */
enum status file_counting_run(struct file_counting *g, struct error *err) MUST_USE;

#endif
