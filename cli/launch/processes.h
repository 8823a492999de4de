/* The other processes of this host, as /proc shows them. A zombie counts as no process. */
#ifndef MTPS_CLI_LAUNCH_PROCESSES_H
#define MTPS_CLI_LAUNCH_PROCESSES_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* Returns the parent's id, or 0 if the process has ended, or if its parent is outside this container. */
pid_t processes_parent(pid_t pid);

/* Both send a signal to some processes, and give their number. Signal 0 only counts. */
size_t processes_signal(bool (*is_chosen)(pid_t pid, pid_t relative), pid_t relative, int sig);
size_t processes_signal_children(pid_t parent, int sig);

/* Tells when a process, such as mpirun or its daemon, has outlived its children. Set one of the first two members. */
struct children_watch {
    pid_t parent;
    pid_t group; /* for an unknown parent: any member of this process group that has a child outside the group */
    pid_t child; /* the last live child found */
    double seen_at, searched_at;
};

/* The seconds since the parent was last seen with a live child. It is 0 if the parent has never had one, or has
 * ended. Call it often. */
double processes_childless_s(struct children_watch *w);

#endif
