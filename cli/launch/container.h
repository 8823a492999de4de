/* mtps as the main process of a container. When that process ends, Linux kills all others. */
#ifndef MTPS_CLI_LAUNCH_CONTAINER_H
#define MTPS_CLI_LAUNCH_CONTAINER_H

#include "common/base/status.h"

/* Forks if this is process 1, which gets only the signals that it handles, and inherits all orphans. The call
 * returns in the child. The parent passes signals on, reaps orphans, and exits with the child's code. Call it before
 * the first thread starts. */
void container_leave_process_1(void);

/* `mtps launch --sshd COMMAND...`: runs the server through which a job logs in to this host. On SIGTERM,
 * SIGINT or SIGHUP it ends the server, has the job stop at a checkpoint (daemon_guard.h), and gives
 * ST_STOPPED once the ranks are gone. It never succeeds, since Kubernetes would not replace such a pod. */
enum status container_run_sshd(char **command, struct error *err) MUST_USE;

#endif
