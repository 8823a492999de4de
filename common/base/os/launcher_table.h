/* The one decision on who has started a process, and the table of launchers that it reads.
 *
 * A launcher's variables are inherited by all that its processes start, even by batch jobs. So a variable counts only
 * if it is about this process. launcher.h gathers the facts that tell, and is what commands call. */
#ifndef MTPS_BASE_OS_LAUNCHER_TABLE_H
#define MTPS_BASE_OS_LAUNCHER_TABLE_H

#include <stddef.h>

#include "common/base/os/launcher.h"

/* How a process relates to the Slurm step that its variables describe. */
enum slurm_place {
    SLURM_IN_TASK,         /* the process is a task of the step, or a task's script has started it */
    SLURM_IN_TERMINAL,     /* a script has started the process, in the task that `srun --pty` has given the terminal */
    SLURM_IN_SHELL,        /* the command was typed into the terminal of `srun --pty` */
    SLURM_OUTSIDE_OF_STEP, /* the process belongs to a batch job that the step has submitted, or to an mpirun in the step */
};

struct launcher_facts {
    const char *const *environment; /* NAME=VALUE; ends with NULL */
    enum slurm_place place;
    bool size_was_removed; /* a parent script's environment has the MPI job's size, which this process lacks */
};

/* The variables that give the size of an MPI job. The list ends with NULL. */
extern const char *const launcher_table_sizes[];

struct launcher_start launcher_table_decide(const struct launcher_facts *facts);

/* Returns the environment variable that reveals the launcher in that row of the table of known launchers, or NULL
 * after the last row. */
const char *launcher_table_mark(size_t row);

/* Whether a launcher sets this NAME=VALUE for its ranks, or mtps sets it for a launcher. */
bool launcher_table_has_variable(const char *entry);

#endif
