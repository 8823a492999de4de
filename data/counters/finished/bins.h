/* Counts one *bin* on one thread. A bin has the rows of all groups whose hashes lie in one interval. The thread
 * reads the stored counter states of just that interval, and goes through each group's rows once, which gives both
 * the rows' values and the new states. A bin that is too large for the thread's memory is first divided into
 * narrower *ranges* of hashes. */
#ifndef MTPS_DATA_COUNTERS_FINISHED_BINS_H
#define MTPS_DATA_COUNTERS_FINISHED_BINS_H

#include <pthread.h>

#include "data/counters/finished/merge.h"
#include "data/counters/finished/values.h"
#include "data/counters/stored/draft.h"

/* A callback that takes the state of a group or a prior. `counter` is an index into data->counters. The state is
 * valid during the call. */
typedef enum status counter_state_taker(void *arg, size_t counter, uint64_t key, struct text state, struct error *err);

/* What the threads of one process share while they count bins of rows. */
struct bins_job {
    const struct counter_plan *plan;
    struct counter_records *records;
    const struct team *team;
    uint64_t memory;     /* the bytes that each thread may take */
    struct text *priors; /* [plan->n] the state of each counter's prior, towards which its mean is smoothed */
    bool *are_new;       /* [plan->n] true: rows as old as the stored states are new, not counted before */
    struct redelivery again;
    bool *is_surveyed; /* [plan->n] whether to check the counter's rows for repeats, by bin_survey() */
    struct counter_cut cut;
    bool has_marks; /* the new states keep row fingerprints, by which later runs detect repeats */

    /* The outputs. `values` gets the rows' counter values. The groups' new states go to a file through `writer`, or
     * else to the callback `take`. Each of the three may be NULL. */
    struct counter_values *values;
    struct state_writer *writer;
    counter_state_taker *take; /* receives the counter states; it is called under the lock */
    void *arg;
    pthread_mutex_t lock;
};

/* One thread's working memory for one counter. */
struct bin_counter {
    uint64_t seed;
    struct overlap_evidence evidence;   /* bin_survey()'s counts of rows that an earlier run may have counted */
    struct counter_first_events unseen; /* `prior: auto`: events to add to the stored mean over all groups */
    uint64_t n_repeated;                /* the rows' events that the newest stored states already list */
    bool keeps_marks;                   /* the newest stored states' row fingerprints carry over to the new states */
    struct buffer marks, replaced_marks, found_marks, state;
};

struct bin_worker {
    struct bins_job *job;
    struct arena arena;
    struct bin_counter *counters;  /* [plan->n] the working memory for each counter */
    struct snapshot_draft *drafts; /* [plan->n_families] writers of new states; the caller opens them if job->writer */
    struct counter_outbox outbox;

    /* The members from here on hold the work in progress: one family of counters, and one range of group hashes. */
    size_t family;
    const struct planned_family *f;
    struct group_table stored[COUNTER_MOST_SNAPSHOTS]; /* the groups stored by earlier runs, newest first */
    struct group_table made; /* the new states of the groups that got rows, indexed as in stored[0] */
    struct key_set old_groups;
    struct buffer idle; /* the encoded stored states of groups that get no new rows */
    struct group_decoder decoder;
    uint64_t *words; /* scratch into which the stored states of a group without new rows are decoded */
    size_t max_words;
    size_t group;                /* the last looked-up group's index in stored[0], the newest stored states */
    size_t alone;                /* the one counter that is counted now; SIZE_MAX: the whole family is at once */
    struct marked_state *states; /* [plan->n] each counter's state for one group */
    struct counter_walk walk;
    struct buffer room;
};
/* Prepares one thread for counting bins of rows. Close the worker even if this fails. */
enum status bin_worker_open(struct bins_job *job, size_t thread, struct bin_worker *out, struct error *err) MUST_USE;
void bin_worker_close(struct bin_worker *w);

/* Looks in a bin (the rows of one range of group hashes) for rows that earlier runs have counted already, by
 * comparing them with the stored states. It covers only the counters in job->is_surveyed, and changes no state. Its
 * findings are added to `evidence` and `unseen` in w->counters. */
enum status bin_survey(struct bin_worker *w, size_t bin, struct error *err) MUST_USE;
/* Computes the counter values of a bin's rows and the new states of its groups, and then frees the bin. */
enum status bin_count(struct bin_worker *w, size_t bin, struct error *err) MUST_USE;

#endif
