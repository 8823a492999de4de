/* One thread's work on a bin of records. It reads the stored states of just the bin's positions, and walks
 * through each group once, which gives both the rows' values and the new states. A bin that is too large
 * for the thread's memory is first divided into narrower *ranges* of positions. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_BINS_H
#define MTPS_DATA_COUNTERS_FINISHED_BINS_H

#include <pthread.h>

#include "data/counters/finished/merge.h"
#include "data/counters/finished/values.h"
#include "data/counters/stored/draft.h"

/* A callback that takes the state of a group or a prior. `counter` is an index into data->counters. The state is
 * valid during the call. */
typedef enum status counter_state_taker(void *arg, size_t counter, uint64_t key, struct text state, struct error *err);

/* What the threads of a member share. */
struct bins_job {
    const struct counter_plan *plan;
    struct counter_records *records;
    const struct team *team;
    uint64_t memory;     /* the bytes that each thread may take */
    struct text *priors; /* [plan->n] */
    bool *are_new;       /* [plan->n] overlap_are_new() of each counter */
    struct redelivery again;
    bool *is_surveyed; /* [plan->n] whether bin_survey() examines the counter */
    struct counter_cut cut;
    bool has_marks; /* the new states get the marks of their pending events */

    /* Where the results go: `values`, `writer` and `take`. Each may be NULL, and `writer` or `take` is. */
    struct counter_values *values;
    struct state_writer *writer;
    counter_state_taker *take; /* receives the counter states; it is called under the lock */
    void *arg;
    pthread_mutex_t lock;
};

/* What one thread has of one counter. */
struct bin_counter {
    uint64_t seed;
    struct overlap_evidence evidence; /* gathered by bin_survey() */
    struct counter_first_events
        unseen;          /* the events that bin_survey() has found new, if the counter learns its prior */
    uint64_t n_repeated; /* marks of the newest snapshot that rows have repeated */
    bool keeps_marks;    /* whether the newest snapshot's marks are kept */
    struct buffer marks, replaced_marks, found_marks, state;
};

struct bin_worker {
    struct bins_job *job;
    struct arena arena;
    struct bin_counter *counters;  /* [plan->n] */
    struct snapshot_draft *drafts; /* [plan->n_families] the caller opens them if there is a writer */
    struct counter_outbox outbox;

    /* The remaining members belong to the current range of positions. */
    size_t family;
    const struct planned_family *f;
    struct group_table stored[COUNTER_MOST_SNAPSHOTS]; /* the groups of each snapshot, the newest first */
    struct group_table made; /* the new states of the groups with rows, which come first in stored[0] too */
    struct key_set old_groups;
    struct buffer idle; /* the bytes of groups without rows, if they bypass the tables */
    struct group_decoder decoder;
    uint64_t *words; /* the decoded states of one group without rows */
    size_t max_words;
    size_t group;                /* the group that was found last */
    size_t alone;                /* the counter that is being merged, or SIZE_MAX */
    struct marked_state *states; /* [plan->n] each counter's state for one group */
    struct counter_walk walk;
    struct buffer room;
};
/* Prepares one thread's work on bins. Close the worker even if this fails. */
enum status bin_worker_open(struct bins_job *job, size_t thread, struct bin_worker *out, struct error *err) MUST_USE;
void bin_worker_close(struct bin_worker *w);

/* Compares a bin's rows with the snapshots of the surveyed counters, and adds to their evidence and unseen events. */
enum status bin_survey(struct bin_worker *w, size_t bin, struct error *err) MUST_USE;
/* Computes the values and new states of a bin, and drops it. */
enum status bin_count(struct bin_worker *w, size_t bin, struct error *err) MUST_USE;

#endif
