/* The run directory of a training, and what the leader holds for it. */
#ifndef MTPS_CLI_JOB_PLACE_H
#define MTPS_CLI_JOB_PLACE_H

#include "cli/job/decide.h"
#include "cli/job/training_options.h"

struct place {
    struct lock *lock;
    struct mirror *mirror; /* with checkpoint.mirror */
    struct report *report;
    struct publisher *publisher; /* with --publish */
    char uuid[40];               /* empty until place_open() */
    struct run_start start;
    /* Its review has called the run off, or data.holdout leaves too few rows for this first training. */
    bool is_skipped;
    /* Not ST_OK: the servers could not load the hot start, and all workers know that. */
    enum status loading;
    struct error loading_error;
    /* Not ST_OK, at the leader: the result is worse than the served model, and is not published. */
    enum status refusal;
    struct error refusal_error;
    const struct job *job;           /* from place_open() on */
    json_t *held_out;                /* the result of the first training of data.holdout */
    struct settings *stage_settings; /* of a job that follows a log, or NULL; the caller destroys them */
};

/* At the leader, in this order. The first leaves the run as it is. The second opens the log, the
 * mirror and the folder of versions. */
enum status place_lock(const struct settings *s, struct place *p, struct error *err) MUST_USE;
enum status place_open(const struct training_options *a, struct job *j, struct place *p, struct error *err) MUST_USE;
/* At the leader: finds the checkpoint to resume, or leaves *path NULL. */
enum status place_find_resume(const struct settings *s, enum resume_mode mode, char **path, struct error *err) MUST_USE;

/* Collective: all hosts must share the run directory, and the cache if the job needs it. */
enum status place_check_hosts(struct job *j, struct error *err) MUST_USE;
/* On any rank: its log goes to the run directory from now on. */
void place_open_log(const struct job *j);

/* On all ranks, with the training's outcome. */
void place_leave(const struct training_options *a, const struct job *j, struct place *p, enum status st,
                 const struct error *err);

#endif
