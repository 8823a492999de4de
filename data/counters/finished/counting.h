/* Computes counter values and states once the files have been scanned, on all threads of all processes. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_COUNTING_H
#define MTPS_DATA_COUNTERS_FINISHED_COUNTING_H

#include "data/counters/finished/bins.h"

/* A request to store the counters' states as they are after the last training file. It also receives the result.
 * Each process counts some of the groups, such as users, and writes their states into a file of its own. */
struct counter_keeper {
    const size_t *which; /* [n] indices into data->counters */
    size_t n;
    struct text columns;   /* the columns that are hashed into the stored row fingerprints */
    uint64_t most_pending; /* about how many events are stored one by one, to detect repeats; 0: fewest */
    const char *folder;    /* a folder for the state files, which all processes share */
    bool is_named;         /* the state files get names in `folder`; only a single process may leave them unnamed */
    bool is_for_bundle;    /* the states are for a bundle: they get no row fingerprints, and `columns` is unused */
    struct state_watcher *watcher; /* a callback that gets the bytes of this process's state file; or NULL */

    /* The result, which only the leader gets. `snapshots` describes each counter's stored states
     * (data/counters/snapshots.h), and `files` are the files that hold them. `snapshots` is empty until there is a
     * result. */
    struct buffer snapshots;
    struct state_files files;
};
/* Drops the stored counter states that `k` has received. */
void counter_keeper_clear(struct counter_keeper *k);

/* The state of computing counters over a fixed set of files. The caller zeroes it, and sets the members before
 * `job`, job.plan and job.cut. It also says where the results go: job.values takes the rows' counter values, and
 * job.writer or job.take the groups' new states. */
struct file_counting {
    const struct raw_assignment *assignment;
    struct counter_keeper *keeper; /* a request to store the final counter states in files; or NULL */
    bool holds_back;               /* a filter `where` keeps some of the rows from being counted */
    struct bins_job job;

    struct arena arena;
    struct counter_records records;
    struct counter_timeline timeline;
    struct buffer *prior_bytes; /* [plan->n] the buffers that the priors' states in job.priors point into */
    struct bin_worker *workers;
    size_t n_workers;
    struct record_exchange exchange;
};
/* Prepares g->records to receive the rows of scans. Close the counting even if this fails. */
enum status file_counting_open(struct file_counting *g, struct error *err) MUST_USE;
void file_counting_close(struct file_counting *g);

/* Whether some rows are no later than those in the stored states of earlier runs. Call this and the functions below
 * after counter_records_finish(). */
bool file_counting_has_old_rows(const struct file_counting *g);
/* Returns the times that are stored with the new states of counter i of the plan, such as those of the first and the
 * latest row counted. `family` is the index in plan->families of the counters with the same `of` and `time` as
 * counter i. The caller must fill in the result's `folded`. */
struct snapshot_times file_counting_times(const struct file_counting *g, size_t family, size_t i);
/* Computes the rows' counter values and the groups' new states, as far as g->job asks for them. Collective. */
enum status file_counting_run(struct file_counting *g, struct error *err) MUST_USE;

#endif
