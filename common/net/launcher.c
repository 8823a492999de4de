/* What mpirun and srun tell a process through its environment. This needs no MPI. */
#include <stdlib.h>

#include "common/net/transport.h"

static long environment_number(const char *name)
{
    const char *s = getenv(name);
    return s ? strtol(s, NULL, 10) : 0;
}

bool transport_mpi_launched(void)
{
    if (getenv("OMPI_COMM_WORLD_SIZE"))
        return environment_number("OMPI_COMM_WORLD_SIZE") > 1;
    if (getenv("PMI_SIZE")) return environment_number("PMI_SIZE") > 1;
    return getenv("PMIX_RANK") && environment_number("SLURM_STEP_NUM_TASKS") > 1;
}

long transport_mpi_strangers(void)
{
    static const char *const told[] = {"OMPI_COMM_WORLD_SIZE", "PMIX_RANK", "PMI_RANK",
                                       "PMI_SIZE"};
    for (size_t i = 0; i < sizeof told / sizeof *told; i++)
        if (getenv(told[i])) return 0;
    long n = getenv("SLURM_PROCID") ? environment_number("SLURM_STEP_NUM_TASKS") : 0;
    return n > 1 ? n : 0;
}

long transport_mpi_rank(void)
{
    static const char *const names[] = {"OMPI_COMM_WORLD_RANK", "PMIX_RANK", "PMI_RANK",
                                        "SLURM_PROCID"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (getenv(names[i])) return environment_number(names[i]);
    return 0;
}
