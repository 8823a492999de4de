/* The state of a training run at one worker, which run.c shares with validation.c and
 * with the loop that follows a log. */
#ifndef MTPS_WORKER_TRAIN_RUN_H
#define MTPS_WORKER_TRAIN_RUN_H

#include "worker/run.h"
#include "worker/step/trainer.h"

struct train_run {
    const struct run_spec *spec;
    const struct settings *settings;
    struct trainer *trainer;
    struct dwa *dwa;          /* NULL: another balance */
    struct wait_times *waits; /* at the leader of several ranks; else NULL */
    struct train_state state;
    uint64_t
        total_steps; /* with data.one_pass, a limit until the end of the data is known */
    uint64_t steps_per_epoch; /* with data.one_pass, an estimate */
    bool pass_is_over;        /* data.one_pass has come to the end of the data */
    uint64_t until;           /* step of the next pause; 0 = none */
    uint64_t last_commit;     /* step of the newest checkpoint; UINT64_MAX = none */
    char *path;               /* of the newest checkpoint (leader) */
    struct saving *saving;    /* a checkpoint on its way (leader), or NULL */
    struct train_state saved; /* what it holds */
    bool must_save;           /* without it the run ends */
    struct saver_base base;   /* what the next one may build on */
    double last_commit_s, last_valid_s, started_s, train_s, reported_s;
    uint64_t reported_rows;
    size_t failed_saves, skipped_in_row;
    struct metric_result *results; /* of the last evaluation: evaluator.h */
    struct metric_result *valid;   /* [n_scores] on data.valid, at valid_step */
    uint64_t valid_step;
    json_t *calibrated; /* the result before and after calibration, or NULL */
    bool *undefined;    /* [n_scores] scratch of early stopping */
    bool said_undefined;
    bool looked;    /* data.valid is due at this step */
    bool hurries;   /* a stop was asked for, which no calibration delays */
    uint32_t asked; /* requests by the clock that are not answered yet */
    struct worker_progress *earlier; /* of the trainers of earlier passes */
    uint64_t skipped_earlier, reported_step;
    const struct named_array *more; /* [n_more] state for the next checkpoint */
    size_t n_more;
};

static inline bool leads(const struct train_run *r)
{
    return r->spec->crew->worker == 0;
}

/* ---- for a run that trains pass by pass; collective, unless said otherwise ---- */

/* r has its spec, and is zeroed otherwise. Close it also after a failure, with the outcome. */
enum status run_open(struct train_run *r, struct error *err) MUST_USE;
void run_close(struct train_run *r, enum status st);

typedef enum status step_observer(void *arg, const struct trainer *t, uint64_t index,
                                  uint64_t n_steps, struct error *err);
/* Trains once on the session's training data, with a trainer of its own, and waits for the
 * servers. Requests to stop or to save are added to *requests. */
enum status run_pass(struct train_run *r, step_observer *observe, void *arg,
                     uint32_t *requests, struct error *err) MUST_USE;
/* Reports the steps since the last report, if there are any. */
enum status run_last_progress(struct train_run *r, struct error *err) MUST_USE;

/* Begins a checkpoint of this step, after the one before. Unless it is a `must`, a failure is a
 * warning at first. */
enum status run_commit(struct train_run *r, bool must, struct error *err) MUST_USE;
/* Waits for the checkpoint on its way; not collective. */
enum status run_settle(struct train_run *r, struct error *err) MUST_USE;

#endif
