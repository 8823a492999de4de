/* Where Open MPI is installed, for a build that loads it at run time (open_mpi.h). Nothing here loads a library. */
#ifndef MTPS_NET_OPEN_MPI_SEARCH_H
#define MTPS_NET_OPEN_MPI_SEARCH_H

#include <limits.h>
#include <stdbool.h>

#include "common/base/os/launcher.h"

/* Offers each mpirun of this host to `accept`, and gives the first that it accepts. Those in the folders of PATH
 * come first. The one from `pip install mtps[mpi]` follows, because its Python environment need not be activated. */
bool open_mpi_search_mpirun(bool (*accept)(const char *mpirun, void *context), void *context, char path[PATH_MAX]);

/* Gives the library that a rank should load.
 *
 * Under mpirun, this is the library of that mpirun, even if it is too old or its file is missing. srun has none, and a
 * container hides that of its host. A rank then takes the first library that it finds beside MTPS_MPIRUN, in
 * LD_LIBRARY_PATH, or beside an mpirun of open_mpi_search_mpirun(). If there is none, the path is a bare name for the
 * system's loader. */
void open_mpi_search_library(enum launcher_kind launcher, char path[PATH_MAX]);

/* The id of a process between the launcher and this one that has called MPI_Init, as a script with mpi4py has.
 * It is 0 if there is none. */
long open_mpi_search_caller(void);

#endif
