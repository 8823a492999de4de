/* What a process knows of the launcher that started it: mpirun or srun. Everything is read
 * from the environment, so it can be asked before MPI starts, and in a build without MPI.
 * cli/launch/mpirun.h is the other side: how each launcher is started. */
#ifndef MTPS_BASE_OS_LAUNCHER_H
#define MTPS_BASE_OS_LAUNCHER_H

#include <stdbool.h>

enum launcher_kind {
    LAUNCHER_NONE,
    LAUNCHER_OPEN_MPI_4,
    LAUNCHER_OPEN_MPI_5,
    LAUNCHER_HYDRA, /* of MPICH and of the libraries derived from it */
    LAUNCHER_SRUN
};

/* The launcher of this process. */
enum launcher_kind launcher_kind(void);
/* For messages, such as "Open MPI 5". */
const char *launcher_name(enum launcher_kind kind);

/* The rank of this process; 0 without a launcher. */
long launcher_rank(void);
/* The number of processes that were started as one MPI job; 1 without a launcher. */
long launcher_size(void);
/* The number of processes that srun has started without telling them of each other, so
 * that each would be a job of its own; 0 if it has not. */
long launcher_strangers(void);

/* Whether the launcher is known to have bound this process to some cores although the
 * user did not ask for it. */
bool launcher_bound_unasked(void);

/* Whether no script waits between the launcher and this process. */
bool launcher_is_parent(void);
/* The command that the launcher has given to all ranks, with spaces between its words, for mem_free(). It is empty if
 * the ranks have different commands, and NULL if it is unknown. Open MPI tells it to all ranks. With MPICH, it is known only
 * on mpirun's host, and begins with mpirun's options. */
char *launcher_command(void);

/* The processes above this one, through any scripts. All numbers are 0 if mpirun is not among them. */
struct launcher_ancestors {
    long daemon;                     /* mpirun, or its daemon on this host */
    long started;                    /* the daemon's child, which may be this process */
    unsigned long long daemon_began; /* clock ticks since the boot */
};
struct launcher_ancestors launcher_ancestors(void);

/* The ranks on this host. Both numbers are 0 unless mpirun has started them. */
struct launcher_host {
    long rank, size;
};
struct launcher_host launcher_host(void);

/* The last process on this host that passes this rank's output on unchanged: mpirun or its daemon.
 * It is 0 if a script stands between them, or if mpirun tags or stores the output. */
long launcher_forwarder(void);

#endif
