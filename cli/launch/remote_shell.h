/* How a command gets to another host: by the user's replacement for ssh, by srun inside a
 * Slurm allocation, or else by ssh. */
#ifndef MTPS_CLI_LAUNCH_REMOTE_SHELL_H
#define MTPS_CLI_LAUNCH_REMOTE_SHELL_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/base/os/child.h"

enum { REMOTE_SHELL_SIZE = 1024, REMOTE_SHELL_WORDS = 64 };
enum { REMOTE_SHELL_LOST = SIGURG }; /* tells of a lost host; SIGURG is ignored by default */

bool remote_shell_is_srun(void);
/* Sets up our environment for every srun that follows, also the one inside mpirun. */
void remote_shell_prepare_srun(void);
/* Writes the command that runs programs on other hosts, such as ssh or srun with its options. The caller appends the
 * host's name, and the program to run there. */
void remote_shell_text(char text[REMOTE_SHELL_SIZE]);
/* Returns our LD_LIBRARY_PATH if a command on another host needs to be given it, or else NULL. It needs no quotes.
 * ssh does not carry the environment, in which modules name their libraries. */
const char *remote_shell_library_path(void);

/* Starts a command, which ends with NULL, on another host. `spec` needs no argv. `options` are
 * more words for the remote shell, separated by spaces. */
enum status remote_shell_start(const char *options, const char *host, const char *const *command,
                               struct child_spec spec, pid_t *pid, struct error *err) MUST_USE;

/* Stands for the @ of user@host, which Open MPI 4 takes for the end of its list of hosts.
 * No host name contains it, and `mtps launch --shell` puts the @ back. */
#define REMOTE_SHELL_AT "~at~"

/* The helpers that mpirun runs. Their arguments end with NULL, and they give an exit code.
 *
 * `mtps launch --shell COMMAND...` becomes the command, with SIGTERM blocked. mpirun ends
 * the job at once when one of its remote shells ends. */
int remote_shell_run(char **argv);
/* `mtps launch --proxy PID HOST COMMAND...` runs the proxy of MPICH's Hydra on a host, supervised as in
 * daemon_guard.h. Hydra takes no notice when a remote shell fails while the job runs, so the process PID is then
 * sent REMOTE_SHELL_LOST. */
int remote_shell_proxy(char **argv);

#endif
