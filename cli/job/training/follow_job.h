/* The ranks of a job that follows or replays a log. For each stage (worker/follow/stage.h)
 * they build a model and servers, and free them again. Collective over all ranks. */
#ifndef MTPS_CLI_JOB_TRAINING_FOLLOW_JOB_H
#define MTPS_CLI_JOB_TRAINING_FOLLOW_JOB_H

#include "cli/job/job.h"
#include "worker/hot/hot_start.h"
#include "worker/run.h"

struct follow_job {
    struct job *job; /* the leader has locked its run directory */
    const char *replay;
    bool follows;        /* after repeating the journal's passes, the job waits for new files */
    bool requests_only;  /* the job ends once it has carried out the requests of `mtps passes` */
    struct run_spec run; /* the run's options that all stages share */
    /* Where the job keeps its open report and hot start. It reopens both whenever its configuration changes, which
     * begins a new stage (worker/follow/stage.h). The caller closes the last ones. */
    struct report **report;
    struct hot_start *hot;
    struct settings **settings; /* receives any settings loaded from the journal; the caller destroys them */
    /* Runs the pretraining of job->settings, and opens *hot at the leader. */
    enum status (*pretrain)(void *arg, struct error *err);
    void *arg;
};

/* Runs all stages of the job. The leader gets *result (a new reference), unless there has been no pass. */
enum status follow_job_run(const struct follow_job *f, json_t **result, struct error *err) MUST_USE;

#endif
