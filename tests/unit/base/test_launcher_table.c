/* Who has started a process, for the environments that launchers give (launcher_table.h). */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/os/launcher_table.h"

#define STEP(step, tasks, rank)                                                                                        \
    "SLURM_JOB_ID=41 SLURM_STEP_ID=" #step " SLURM_STEP_NUM_TASKS=" #tasks " SLURM_PROCID=" #rank " "
#define PMIX(step, rank) "PMIX_NAMESPACE=slurm.pmix.41." #step " PMIX_RANK=" #rank " "
#define PMI2(step, size, rank) "PMI_JOBID=41." #step " PMI_SIZE=" #size " PMI_RANK=" #rank " "
#define OPEN_MPI(size, rank)                                                                                           \
    "OMPI_COMM_WORLD_SIZE=" #size " OMPI_COMM_WORLD_RANK=" #rank " PMIX_NAMESPACE=1377 PMIX_RANK=" #rank " "
#define PRTERUN(rank) "PRTE_LAUNCHED=1 PMIX_NAMESPACE=prterun-node-7@1 PMIX_RANK=" #rank " "
#define PYTORCH(size, rank) "MASTER_ADDR=first WORLD_SIZE=" #size " RANK=" #rank " "
#define TORCHRUN(size, rank) "TORCHELASTIC_RUN_ID=none WORLD_SIZE=" #size " RANK=" #rank " "

static const struct row {
    const char *start, *environment;
    enum slurm_place place;
    const char *expected; /* the role, the launcher and the rank */
} rows[] = {
    {"a shell", "HOME=/", SLURM_OUTSIDE_OF_STEP, "alone, an unknown MPI, 0"},
    {"Open MPI 4", OPEN_MPI(3, 2), SLURM_OUTSIDE_OF_STEP, "rank, Open MPI 4, 2"},
    {"Open MPI 5", OPEN_MPI(3, 0) "PRTE_LAUNCHED=1", SLURM_OUTSIDE_OF_STEP, "rank, Open MPI 5, 0"},
    {"mpirun -n 1", OPEN_MPI(1, 0), SLURM_OUTSIDE_OF_STEP, "alone, Open MPI 4, 0"},
    {"mpirun in a step", OPEN_MPI(8, 5) STEP(0, 2, 1), SLURM_OUTSIDE_OF_STEP, "rank, Open MPI 4, 5"},
    {"a script without the size", "OMPI_COMM_WORLD_RANK=1 PMIX_RANK=1", SLURM_OUTSIDE_OF_STEP,
     "alone, an unknown MPI, 0"},
    {"Hydra", "MPI_LOCALNRANKS=2 PMI_SIZE=4 PMI_RANK=3", SLURM_OUTSIDE_OF_STEP, "rank, MPICH, 3"},
    {"Hydra with -pmi-port", "MPI_LOCALNRANKS=2 PMI_PORT=a:1 PMI_ID=0", SLURM_OUTSIDE_OF_STEP, "copy, MPICH, 0"},
    {"another launcher with a port", "PMI_PORT=a:1 PMI_ID=1", SLURM_OUTSIDE_OF_STEP, "copy, an unknown MPI, 1"},
    {"another launcher with PMI", "PMI_SIZE=2 PMI_RANK=1", SLURM_OUTSIDE_OF_STEP, "rank, an unknown MPI, 1"},
    {"prterun", PRTERUN(1), SLURM_OUTSIDE_OF_STEP, "copy, an unknown MPI, 1"},
    {"prterun in salloc", PRTERUN(1) STEP(4294967290, 1, 0), SLURM_OUTSIDE_OF_STEP, "copy, an unknown MPI, 1"},
    {"prterun, hidden by a container", PRTERUN(1) STEP(0, 4, 0), SLURM_IN_TASK, "copy, an unknown MPI, 1"},
    {"torchrun", TORCHRUN(2, 0), SLURM_OUTSIDE_OF_STEP, "copy, an unknown MPI, 0"},
    {"torchrun of one process", TORCHRUN(1, 0), SLURM_OUTSIDE_OF_STEP, "alone, an unknown MPI, 0"},
    {"torchrun under srun", TORCHRUN(4, 3) STEP(0, 2, 1) PMIX(0, 1), SLURM_IN_TASK, "copy, an unknown MPI, 3"},
    {"torchrun of one process in each task", TORCHRUN(1, 0) STEP(0, 2, 1), SLURM_IN_TASK, "copy, Slurm, 1"},
    {"aprun's first in each task", "ALPS_APP_PE=0 " STEP(0, 2, 1), SLURM_IN_TASK, "copy, Slurm, 1"},
    {"a later pod of a PyTorchJob", PYTORCH(2, 1), SLURM_OUTSIDE_OF_STEP, "copy, an unknown MPI, 1"},
    {"a batch script that prepares for PyTorch", PYTORCH(4, 0), SLURM_OUTSIDE_OF_STEP, "alone, an unknown MPI, 0"},
    {"srun --mpi=pmix in that script", PYTORCH(4, 2) STEP(0, 4, 2) PMIX(0, 2), SLURM_IN_TASK, "rank, Slurm, 2"},
    {"a variable RANK of the user's", "RANK=8 WORLD_SIZE=9", SLURM_OUTSIDE_OF_STEP, "alone, an unknown MPI, 0"},
    {"aprun", "ALPS_APP_PE=1", SLURM_OUTSIDE_OF_STEP, "copy, an unknown MPI, 1"},
    {"srun", STEP(0, 3, 2), SLURM_IN_TASK, "copy, Slurm, 2"},
    {"srun -n 1", STEP(0, 1, 0) PMIX(0, 0), SLURM_IN_TASK, "alone, Slurm, 0"},
    {"srun --mpi=pmix", STEP(0, 3, 2) PMIX(0, 2), SLURM_IN_TASK, "rank, Slurm, 2"},
    {"srun --mpi=pmi2", STEP(0, 3, 2) PMI2(0, 3, 2), SLURM_IN_TASK, "rank, Slurm, 2"},
    {"sbatch -n 4", "SLURM_JOB_ID=41 SLURM_NTASKS=4 SLURM_PROCID=0", SLURM_OUTSIDE_OF_STEP, "alone, an unknown MPI, 0"},
    {"the shell of srun --pty", STEP(0, 4, 0), SLURM_IN_SHELL, "alone, an unknown MPI, 0"},
    {"that shell with PMIx", STEP(0, 4, 0) PMIX(0, 0), SLURM_IN_SHELL, "alone, an unknown MPI, 0"},
    {"that shell with PMI2", STEP(0, 4, 0) PMI2(0, 4, 0), SLURM_IN_SHELL, "alone, an unknown MPI, 0"},
    {"a script of srun --pty with PMIx", STEP(0, 4, 0) PMIX(0, 0), SLURM_IN_TERMINAL, "rank, Slurm, 0"},
    {"a job that the shell submits", STEP(0, 4, 0) PMI2(0, 4, 0), SLURM_OUTSIDE_OF_STEP, "alone, an unknown MPI, 0"},
    {"srun in the shell, with its PMIx", STEP(1, 2, 1) PMIX(0, 0), SLURM_IN_TASK, "copy, Slurm, 1"},
    {"srun in the shell, with its PMI2", STEP(1, 2, 1) PMI2(0, 4, 0), SLURM_IN_TASK, "copy, Slurm, 1"},
    {"srun --mpi=pmi2 in a shell with PMIx", STEP(1, 2, 1) PMIX(0, 0) PMI2(1, 2, 1), SLURM_IN_TASK, "rank, Slurm, 1"},
};

static struct launcher_start decide(const char *variables, enum slurm_place place, bool size_was_removed)
{
    char text[512], *rest;
    const char *environment[16] = {0};
    size_t n = 0;
    snprintf(text, sizeof text, "%s", variables);
    for (char *word = strtok_r(text, " ", &rest); word; word = strtok_r(NULL, " ", &rest)) environment[n++] = word;
    return launcher_table_decide(&(struct launcher_facts){environment, place, size_was_removed});
}

static void each_environment_has_its_role(UNUSED void **state)
{
    static const char *const roles[] = {[LAUNCHER_ALONE] = "alone", [LAUNCHER_RANK] = "rank", [LAUNCHER_COPY] = "copy"};
    for (const struct row *r = rows; r < rows + sizeof rows / sizeof *rows; r++) {
        char got[128];
        const struct launcher_start s = decide(r->environment, r->place, false);
        snprintf(got, sizeof got, "%s, %s, %ld", roles[s.role], launcher_name(s.kind), s.rank);
        if (strcmp(got, r->expected) != 0) fail_msg("%s: %s, instead of %s", r->start, got, r->expected);
    }
}

static void a_script_may_remove_the_size(UNUSED void **state)
{
    assert_int_equal(decide("PMIX_RANK=1", SLURM_OUTSIDE_OF_STEP, false).role, LAUNCHER_COPY);
    assert_int_equal(decide("PMIX_RANK=1", SLURM_OUTSIDE_OF_STEP, true).role, LAUNCHER_ALONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_environment_has_its_role),
                                       cmocka_unit_test(a_script_may_remove_the_size)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
