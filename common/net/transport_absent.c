/* Takes the place of transport_mpi.c in a build without MPI. Such a program refuses to be
 * one of several ranks, because each of them would run the whole job by itself. */
#include <unistd.h>

#include "common/net/transport.h"

enum launcher_kind transport_mpi_launcher(void)
{
    return LAUNCHER_NONE;
}

enum status transport_mpi_require(struct error *err)
{
    if (launcher_rank() != 0) {
        sleep(1); /* the launcher ends rank 0 as soon as another rank fails */
        _exit(status_exit_code(ST_USAGE));
    }
    error_set(err, ST_USAGE,
              "this build of mtps has no MPI, so it cannot run on several ranks");
    return error_hint(
        err, ST_USAGE,
        "run 'mtps train' without mpirun, srun or launch to use all cores "
        "of this host; a build with this host's MPI can resume the same run: "
        "in a clone of mtps, run 'pip install . --config-settings=cmake.define.MTPS_MPI=ON'");
}

enum status transport_mpi_open(double deadline UNUSED, struct transport **out,
                               struct error *err)
{
    *out = NULL;
    return transport_mpi_require(err);
}
