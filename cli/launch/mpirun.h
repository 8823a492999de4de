/* The mpirun of Open MPI 4, Open MPI 5 and MPICH: where it is, its options, its signals and
 * its exit codes. No other file knows how they differ. */
#ifndef MTPS_CLI_LAUNCH_MPIRUN_H
#define MTPS_CLI_LAUNCH_MPIRUN_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "common/base/os/launcher.h"
#include "common/base/status.h"

struct mpirun {
    enum launcher_kind kind;
    char path[PATH_MAX];
    char self[PATH_MAX]; /* this program, which mpirun runs as its helper on every host */
};

/* Finds the mpirun for the MPI library that this program has loaded, whose type is `kind`. It takes the one that
 * MTPS_MPIRUN names, else the one installed with the library, else one in PATH.
 *
 * `kind` is LAUNCHER_NONE for a build whose ranks load the library that comes with their mpirun. Without
 * MTPS_MPIRUN, it then takes the first whose library they can load (common/net/open_mpi_search.h). ST_USAGE if there
 * is no mpirun, or if it belongs to another MPI. */
enum status mpirun_find(enum launcher_kind kind, struct mpirun *out, struct error *err) MUST_USE;

struct mpirun_job {
    const char *hosts; /* such as "a:2,b:2"; NULL: this host, with any number of ranks */
    bool remote;       /* some host is another than this one */
    size_t n_ranks;
    char **command;  /* the command line of a rank; ends with NULL */
    int out, errors; /* descriptors for stdout and stderr; 0: our own */
};

/* Starts mpirun in a process group of its own. Ranks are not bound to cores, and
 * get the variables of rank_variables.h. A SIGTERM to
 * all processes of the job ends only those ranks that do not handle it. This sets variables
 * in the caller's environment. ST_NOINPUT if mpirun cannot be started. */
enum status mpirun_start(const struct mpirun *m, const struct mpirun_job *job, pid_t *pid, struct error *err) MUST_USE;

/* Makes later jobs without hosts ignore a scheduler's allocation and the site's default list of hosts. */
void mpirun_ignore_other_hosts(void);
/* Makes later jobs ignore a site's defaults that add to the ranks' output, such as a tag before each line. */
void mpirun_keep_output_plain(void);

/* The signal that mpirun passes on to the ranks as a request to stop, without ending them.
 * Every mpirun passes on SIGUSR1. */
int mpirun_stop_signal(const struct mpirun *m);
/* Whether the stop signal must be repeated. Open MPI loses one that comes too early.
 * MPICH does not, and fails if a second one comes while the job ends. */
bool mpirun_loses_signals(const struct mpirun *m);
/* mpirun's exit code, with 128 + signal for a rank that was killed. */
int mpirun_exit_code(const struct mpirun *m, int code);
/* Whether mpirun may exit with 0 after it has lost a host. */
bool mpirun_hides_lost_hosts(const struct mpirun *m);

/* The user's replacement for ssh in the variables of any MPI, or NULL. Of a list such as
 * "rsh : ssh", this is the part from the first program that is installed. */
const char *mpirun_remote_shell(void);

/* What Open MPI needs to start on another host. Each text is empty if it is unknown. */
struct mpirun_login {
    char daemon[PATH_MAX];
    char shell_options[1024]; /* the options that mpirun adds to those of the remote shell */
};
/* Finds what Open MPI needs to log in. This may run ompi_info, which knows the files of parameters. */
void mpirun_describe_login(const struct mpirun *m, struct mpirun_login *out);

/* Whether this is a program on this host, by its path or in PATH. */
bool mpirun_can_start(const char *program);

#endif
