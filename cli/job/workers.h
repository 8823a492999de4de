/* `mtps train --workers N` starts its own ranks on this host. They run the same command, and form the same job as
 * under `mpirun -n N+SERVERS`. */
#ifndef MTPS_CLI_JOB_WORKERS_H
#define MTPS_CLI_JOB_WORKERS_H

#include "cli/hints/shell_command.h"
#include "cli/options.h"

/* The ranks get this flag, so that they start no ranks of their own. */
#define WORKERS_RANK_OPTION "is-rank"

/* Gives ST_USAGE if a launcher has started this process. */
enum status workers_refuse_launcher(struct error *err) MUST_USE;

/* In a rank that --workers has started: reports to the starting process, and takes its arguments and environment.
 * Call it once signals are handled, and before the arguments are read. It does nothing in other processes. */
void workers_enter_rank(int argc, char **argv);

struct workers_spec {
    size_t workers, servers; /* servers is SIZE_MAX unless the command line gives it */
    const struct common_args *config;
    struct typed_command typed;
};

/* Starts the ranks, and waits for the job. With ST_OK, *code is the exit code of the ranks, which have printed any
 * error themselves. */
enum status workers_run(const struct workers_spec *spec, int *code, struct error *err) MUST_USE;

#endif
