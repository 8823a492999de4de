/* The file RUN/.job names the Slurm job that began the run, or says "none". A requeued job learns from it whether it
 * has already carried out its --fresh. A run may lack this file, as one from a mirror does. All functions are for
 * the leader, which has locked the run directory. */
#ifndef MTPS_CLI_JOB_FIRST_JOB_H
#define MTPS_CLI_JOB_FIRST_JOB_H

#include <stdbool.h>

/* Returns the id of this Slurm job. Each task of an array has its own, whereas the variables of the array are inherited by
 * the jobs that a task submits. Outside Slurm, it writes "none" and returns NULL. */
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
