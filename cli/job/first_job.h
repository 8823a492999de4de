/* Keeps the file RUN/.job, which has the id of the Slurm job that began the run, or "none". When Slurm requeues a
 * job with --fresh, the job finds its own id there, and so knows that it must not start the run afresh a second
 * time. A run may lack the file, for example after it was restored from a mirror. All functions are for the leader,
 * which has locked the run directory. */
#ifndef MTPS_CLI_JOB_FIRST_JOB_H
#define MTPS_CLI_JOB_FIRST_JOB_H

#include <stdbool.h>

/* Writes this job's SLURM_JOB_ID into `out`, and returns it. Outside Slurm, it writes "none" and returns NULL.
 *
 * That id also tells the tasks of a job array apart. The SLURM_ARRAY_ variables are not used, because any job that
 * such a task submits inherits them. */
enum { FIRST_JOB_ID_SIZE = 79 };
const char *first_job_own_id(char out[FIRST_JOB_ID_SIZE]);
/* Whether Slurm has requeued this job. */
bool first_job_is_requeued(void);

/* first_job_clear() removes a RUN/.job that an earlier job left without a run; call it before the run directory is
 * restored from a mirror. first_job_record() writes this job's id there, and only warns if it cannot; call it after
 * that restore. Both do nothing if the directory holds a run. */
void first_job_clear(const char *run_dir);
void first_job_record(const char *run_dir);

/* Whether the directory holds a run whose RUN/.job does not name this Slurm job. */
bool first_job_is_another(const char *run_dir);

#endif
