/* What a process knows of the launcher that started it, such as mpirun or srun. Everything is read
 * from the environment and from /proc, so it can be asked before MPI starts, and in a build without MPI.
 * cli/launch/mpirun.h is the other side: how each launcher is started. */
#ifndef MTPS_BASE_OS_LAUNCHER_H
#define MTPS_BASE_OS_LAUNCHER_H

#include <stdbool.h>

#include "common/base/status.h"

enum launcher_kind {
    LAUNCHER_NONE,
    LAUNCHER_OPEN_MPI_4,
    LAUNCHER_OPEN_MPI_5,
    LAUNCHER_HYDRA, /* the launcher of MPICH and of the libraries derived from it */
    LAUNCHER_SRUN
};

enum launcher_role {
    LAUNCHER_ALONE,
    LAUNCHER_RANK, /* one of several ranks of an MPI job */
    LAUNCHER_COPY  /* one of several processes that cannot talk to each other */
};

struct launcher_start {
    enum launcher_role role;
    enum launcher_kind kind;
    const char *name, *variable; /* the launcher's command, and the environment variable that reveals it; or NULL */
    long rank;                   /* 0 if the process is alone */
    long size;                   /* the number of ranks; 0 if the launcher does not tell */
};

/* Says who has started this process (launcher_table.h). The first call decides, and must precede all threads. */
const struct launcher_start *launcher_start(void);

/* Keeps the mtps processes that this one starts from taking themselves for ranks of the launcher's job. Call it
 * before any thread starts. MPI cannot be initialised afterwards. */
void launcher_hide_from_children(void);

/* Return the launcher's kind, this process's rank and the number of ranks, as launcher_start() has them. The size
 * counts only ranks of one MPI job, so it is 1 for processes that cannot talk to each other (LAUNCHER_COPY). */
enum launcher_kind launcher_kind(void);
long launcher_rank(void);
long launcher_size(void);

/* Returns a launcher's name for messages, such as "Open MPI 5". */
const char *launcher_name(enum launcher_kind kind);

/* Reports an error that all processes of a launcher have, without printing it many times. It returns `st` only in
 * rank 0, and also in rank 1 if the launcher does not tell the number of ranks. The other processes wait a moment
 * for that message, and exit. Under PyTorch's launchers each host has a log of its own, so it returns in all. */
enum status launcher_refuse_once(enum status st) MUST_USE;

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
    long daemon;  /* the pid of mpirun, or of its daemon on this host */
    long started; /* the pid of the process that the daemon has started: this one, or a script above it */
    unsigned long long daemon_began; /* the daemon's start, in clock ticks since the boot */
};
struct launcher_ancestors launcher_ancestors(void);

/* The ranks on this host. Both numbers are 0 unless mpirun has started them. */
struct launcher_host {
    long rank, size;
};
struct launcher_host launcher_host(void);

/* Returns the pid of mpirun, or of its daemon on this host, if that passes this rank's output on unchanged. It is 0
 * if a script stands between them, or if mpirun tags or stores the output. */
long launcher_forwarder(void);

#endif
