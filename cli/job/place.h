/* The run directory of a training, and what the leader holds for it. */
#ifndef MTPS_CLI_JOB_PLACE_H
#define MTPS_CLI_JOB_PLACE_H

#include "cli/job/decide.h"
#include "cli/job/training_options.h"

struct place {
    struct lock *lock;
    struct mirror *mirror; /* only with checkpoint.mirror */
    struct report *report;
    struct publisher *publisher; /* only with --publish */
    char uuid[40];               /* empty until place_open() */
    struct run_start start;
    /* Whether the training is skipped: training_options.review has called it off, or it is a first training for
     * which data.holdout leaves too few rows. */
    bool is_skipped;
    /* Whether loading the hot start's weights onto the servers has succeeded. If not, every worker has this status,
     * and the message in loading_error. */
    enum status loading;
    struct error loading_error;
    /* At the leader: ST_OK, or the error with which publishing has refused the model as worse than the served one. */
    enum status refusal;
    struct error refusal_error;
    const struct job *job;           /* set from place_open() on */
    json_t *held_out;                /* the result of the first training of data.holdout */
    struct settings *stage_settings; /* a followed job's current settings, or NULL; the caller destroys them */
};

/* Creates a run directory. A run that begins in it is closed to whoever cannot read the process's inputs. */
enum status place_create(const char *run_dir, struct error *err) MUST_USE;

/* The leader calls these in this order. place_lock() locks the run directory, and leaves the run as it is.
 * place_open() opens the log, the mirror and the folder of versions. */
enum status place_lock(const struct settings *s, struct place *p, struct error *err) MUST_USE;
enum status place_open(const struct training_options *a, struct job *j, struct place *p, struct error *err) MUST_USE;
/* At the leader: finds the checkpoint to resume, or leaves *path NULL. */
enum status place_find_resume(const struct settings *s, enum resume_mode mode, char **path, struct error *err) MUST_USE;

/* Checks that all hosts share the run directory, and the cache if the job needs it. Collective. */
enum status place_check_hosts(struct job *j, struct error *err) MUST_USE;
/* Sends this rank's log to the run directory from now on. */
void place_open_log(const struct job *j);

/* Ends the training on every rank: records a failure or writes the report, and releases the run directory. */
void place_leave(const struct training_options *a, const struct job *j, struct place *p, enum status st,
                 const struct error *err);

#endif
