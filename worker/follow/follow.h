/* The loop of a job that follows a log, for one stage (stage.h):
 *
 *   judge a pass -> write it to the journal -> train on it -> measure, publish -> checkpoint
 *
 * The leader decides what is next and tells the other workers. Checkpoints, versions,
 * requests and stops all come between passes. Collective over the workers. */
#ifndef MTPS_WORKER_FOLLOW_FOLLOW_H
#define MTPS_WORKER_FOLLOW_FOLLOW_H

#include "worker/follow/stage.h"
#include "worker/report/prometheus.h"
#include "worker/run.h"

/* How long the leader waits for a file before it looks for signals, requests and lost ranks. */
#define FOLLOW_TICK_S 0.5

struct follow_spec {
    const struct run_spec *run; /* the run; its session has the first pass to learn as training data, if any */
    /* Only the leader has the members below. */
    const struct follow_request *request;
    struct stage *stage;
    struct journal *journal;
    struct prometheus *prometheus;
};

/* Runs one stage of a followed job: the passes that have one configuration and one number of lanes. Returns
 * ST_STOPPED on a request to stop, after a checkpoint. Otherwise *again says whether another stage follows, and if
 * not, the leader has *result (a new reference). */
enum status follow_stage(const struct follow_spec *spec, bool *again, json_t **result, struct error *err) MUST_USE;

/* Collective. Makes a pass the session's training data, from this step on. It borrows the bytes of
 * the pass's file, or reads them if the buffer is empty. */
enum status follow_open_pass(struct session *s, uint64_t pass, const struct buffer *bytes, uint64_t first_step,
                             struct error *err) MUST_USE;

#endif
