/* The state of a training run at one worker, which run.c and validation.c share. */
#ifndef MTPS_WORKER_TRAIN_RUN_H
#define MTPS_WORKER_TRAIN_RUN_H

#include "worker/run.h"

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
    bool *undefined; /* [n_scores] scratch of early stopping */
    bool said_undefined;
    bool looked;    /* data.valid is due at this step */
    uint32_t asked; /* requests by the clock that are not answered yet */
};

static inline bool leads(const struct train_run *r)
{
    return r->spec->crew->worker == 0;
}

#endif
