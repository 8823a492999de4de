/* The one training loop. A *feed* says where its batches come from, and there are three: epochs over
 * prepared data, one pass over files that are parsed meanwhile (both in run.c), and a pass of a
 * followed log (follow/follow.c). With each of them, the loop does this:
 *
 *   take a step
 *   feed->advance     notes how far the data has come
 *   balance the tasks, rebalance the servers, report progress
 *   feed->serve       validates, saves or stops, where the feed allows that
 *   move lanes between workers
 *
 * All calls are collective over the workers. */
#ifndef MTPS_WORKER_LOOP_H
#define MTPS_WORKER_LOOP_H

#include "worker/train_run.h"

/* So many skipped steps in a row mean that training has diverged. Later ones are not logged. */
enum { LOOP_DIVERGED = 10 };

struct loop_feed {
    /* The next three members are passed on to struct trainer_spec. */
    uint64_t end_step;
    const struct pass_position *position;
    struct stale_state *restored;

    enum status (*advance)(void *arg, struct error *err);
    /* Validates, saves or stops after a step. `requests` are the wire_flags that any worker has raised, the same on
     * all. */
    enum status (*serve)(void *arg, uint32_t requests, struct error *err);
    void *arg;
};

/* Creates r->trainer, which trains on the session's training data from the run's current step up to feed->end_step. */
enum status loop_open(struct train_run *r, const struct loop_feed *feed, struct error *err) MUST_USE;
/* Trains until the data ends, the run stops early, or a callback of `feed` fails. At the end of the data the servers
 * have done all steps. */
enum status loop_train(struct train_run *r, const struct loop_feed *feed, struct error *err) MUST_USE;
/* Frees the trainer, so that the run can go on with other data. run_close() frees it too. */
enum status loop_close(struct train_run *r, struct error *err) MUST_USE;

#endif
