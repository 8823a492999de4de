/* Supervises mpirun's daemon on a host, so that no process outlives the job. A daemon that
 * has lost its network keeps retrying TCP for a quarter of an hour after its ranks have
 * ended. The guard kills such a daemon, and every process that it leaves.
 *
 * The guard and the daemon have SIGTERM blocked. A scheduler sends it to every process, and
 * the daemon would kill the ranks while they write their checkpoint. */
#ifndef MTPS_CLI_LAUNCH_DAEMON_GUARD_H
#define MTPS_CLI_LAUNCH_DAEMON_GUARD_H

#include <signal.h>
#include <stddef.h>

/* This signal tells the supervisor of mpirun's daemon that its host is about to shut down. It then prints
 * DAEMON_GUARD_LEAVING for `mtps launch`, and asks its ranks to stop at a checkpoint. By default the signal is
 * ignored. */
enum { DAEMON_GUARD_LEAVE = SIGURG };
#define DAEMON_GUARD_LEAVING "is shutting down, so the job stops at a checkpoint"

/* Makes this process the parent of its orphaned descendants. */
void daemon_guard_adopt_orphans(void);
/* Counts the live children that daemon_guard_kill_children() would kill. */
size_t daemon_guard_count_children(void);
/* Kills and reaps the children, including the adopted ones. It spares those that the process had
 * before it first called daemon_guard_adopt_orphans(). */
void daemon_guard_kill_children(void);

/* Runs and supervises mpirun's daemon, whose command line ends with NULL, and gives its exit code. */
int daemon_guard_run(char **argv);

#endif
