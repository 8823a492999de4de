/* What each rank of a job has: its role, its host, its share of the host's cores. */
#ifndef MTPS_CLI_JOB_LAYOUT_H
#define MTPS_CLI_JOB_LAYOUT_H

#include "cli/job/job.h"

/* Of one rank, as the leader knows it. */
struct rank_place {
    uint32_t threads, cores; /* that it computes with; that it may use */
};

/* mpirun binds two ranks to a core each and more to the cores of a socket unless it is told
 * otherwise. That is undone where nobody asked for it; limits of a batch system stay. Before MPI
 * starts. */
void layout_unbind(void);

/* A number for each rank's host, for topology_make: caller frees (mem_free). */
enum status layout_hosts(const struct job *j, int **out, struct error *err) MUST_USE;

/* Cores this rank may use, divided by the ranks of its role that share them: servers work while
 * workers wait, and the other way round. */
size_t layout_threads(const struct job *j);

/* The leader learns what all ranks have. Collective. */
enum status layout_learn(struct job *j, struct error *err) MUST_USE;

/* train.lanes where the configuration leaves it open: enough for all threads of the job, as long
 * as a lane has some rows; 4 for up to 4 threads. Leader. */
size_t layout_lanes(const struct job *j, size_t least);

/* Log which rank plays what on which host, and what has nothing to do. */
void layout_say(const struct job *j);

#endif
