/* Decides which launcher, such as mpirun or srun, has started a process, by a table of the environment variables
 * that each launcher sets.
 *
 * Those variables are inherited by everything that a launched process starts, even by batch jobs that it submits. So
 * a variable counts only if it describes this very process. launcher.h gathers the facts for that decision, and is
 * the interface that commands use. */
#ifndef MTPS_BASE_OS_LAUNCHER_TABLE_H
#define MTPS_BASE_OS_LAUNCHER_TABLE_H

#include <stddef.h>

#include "common/base/os/launcher.h"

/* How a process relates to the Slurm step that its variables describe. */
enum slurm_place {
    SLURM_IN_TASK,         /* the process is a task of the step, or a task's script has started it */
    SLURM_IN_TERMINAL,     /* the process was started by a script that runs in the terminal of `srun --pty` */
    SLURM_IN_SHELL,        /* the command was typed into the terminal of `srun --pty` */
    SLURM_OUTSIDE_OF_STEP, /* the process only inherited the step's variables, as in a batch job or under mpirun */
};

struct launcher_facts {
    const char *const *environment; /* NAME=VALUE; ends with NULL */
    enum slurm_place place;
    bool size_was_removed; /* a script between the launcher and this process has unset the MPI job's size variable */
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
