/* A whole training as one worker sees it: steps, progress, validation, early
 * stopping, checkpoints, requests by signal, final evaluation. Collective over
 * the workers. */
#ifndef MTPS_WORKER_RUN_H
#define MTPS_WORKER_RUN_H

#include <jansson.h>

#include "common/base/os/file.h"
#include "common/store/lock.h"
#include "worker/report/report.h"
#include "worker/ckpt/saver.h"
#include "worker/eval/scorer.h"
#include "worker/publish/publisher.h"

/* Further work on the run's resulting model, which is that of `step`, while the servers still have it.
 * All workers call it once result.json is written. The run is "done" only afterwards. */
struct train_run;
struct run_sequel {
    enum status (*run)(void *arg, struct train_run *r, uint64_t step, struct error *err); /* or NULL */
    /* Or NULL. The leader calls it if a hot start has failed on a file. If the caller now has another source in place
     * of a damaged one, the training ends with ST_MISMATCH, and its ranks are free to begin again. */
    bool (*replaces_source)(void *arg);
    void *arg;
};

/* Publishes the resulting model, which is that of `step`. All workers call it. The leader has the run's result, whose
 * member "version" it sets or removes. */
typedef enum status run_publisher(void *arg, struct train_run *r, uint64_t step, json_t *result, struct error *err);

struct run_spec {
    struct session *session; /* train, valid and eval opened; model made */
    struct client *client;
    const struct crew *crew;
    struct threads *threads;
    const char *run_dir;
    struct lock *lock;        /* leader */
    struct mirror *mirror;    /* leader, with checkpoint.mirror; else NULL */
    struct report *report;    /* leader */
    struct publisher *publisher; /* leader, with --publish; else NULL */
    const char *run_uuid;     /* leader */
    const char *build;        /* id of this program */
    struct train_state start; /* all zero for a fresh run; same on all workers */
    bool starts_trained;      /* a hot start has loaded every table and tensor, unchanged */
    const char *start_path;   /* the checkpoint it came from, or NULL */
    struct ckpt *start_ckpt; /* the same, open, its state read */
    json_t *held_out; /* leader: the result of the first training of data.holdout, or NULL */
    uint64_t until; /* stop as on request after this step, with metrics on data.valid; 0: do not */
    bool skips_eval; /* data.eval is held out, but not measured */
    bool is_trial;   /* only the validations count, so one after the last step ends the run with ST_STOPPED */
    bool draws_curve; /* see validation_trace() */
    int pause_fd;   /* wait there instead (pause.h), in a job of one process; 0: do not */
    run_publisher *publish; /* or NULL */
    void *publish_arg;
    struct run_sequel sequel;
};

/* Trains to the end (ST_OK) or to a request to stop (ST_STOPPED, after a
 * committed checkpoint). *result (new reference, leader only): the JSON of
 * `mtps train --json`. */
enum status run_train(const struct run_spec *spec, json_t **result, struct error *err) MUST_USE;

#endif
