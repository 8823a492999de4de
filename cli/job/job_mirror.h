/* The mirror of a job (common/store/mirror/mirror.h), as the configuration asks for it. */
#ifndef MTPS_CLI_JOB_JOB_MIRROR_H
#define MTPS_CLI_JOB_JOB_MIRROR_H

#include "cli/job/job.h"
#include "common/store/mirror/mirror.h"

struct job_mirror_spec {
    const struct lock *lock; /* the lock on the run directory */
    enum resume_mode resume;
    bool is_restart; /* mtps launch has restarted the job */
};

/* Opens the job's mirror. The leader calls it before it looks at the run directory. *out stays NULL without
 * checkpoint.mirror. The job must outlive the mirror. */
enum status job_mirror_open(struct job *j, struct job_mirror_spec spec, struct mirror **out,
                            struct error *err) MUST_USE;

/* For --fresh: moves the old run in the mirror aside, so that the job starts from scratch. Call it before
 * job_mirror_open(). If Slurm has requeued this job, and the mirror has the run that the job itself wrote before,
 * that run stays. */
enum status job_mirror_retire(struct settings *s, struct job *j, struct error *err) MUST_USE;

/* Completes the mirror's copy of the run if `outcome` says that the job has finished or has been stopped, and fails
 * if it cannot. Any other outcome is returned as it is. */
enum status job_mirror_finish(struct mirror *m, enum status outcome, struct error *err) MUST_USE;

#endif
