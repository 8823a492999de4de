/* Loads Open MPI at run time, for a build that is linked to no MPI, such as the wheel. A site's own library knows
 * its network and its scheduler, and a process that no launcher has started loads nothing.
 * The library belongs to the whole process, and stays loaded. One thread at a time may call these functions. */
#ifndef MTPS_NET_OPEN_MPI_H
#define MTPS_NET_OPEN_MPI_H

#include "common/base/os/launcher.h"
#include "common/base/status.h"

#define OPEN_MPI_RELEASES "Open MPI 4.1 or 5"
/* How a user gets a supported release of Open MPI, for hints. */
#define OPEN_MPI_ADVICE "load your site's " OPEN_MPI_RELEASES ", or add one to the wheel with pip install 'mtps[mpi]'"

/* The kind of launcher of a release such as "4.1.4". LAUNCHER_NONE unless it is one of OPEN_MPI_RELEASES. */
enum launcher_kind open_mpi_kind_of(const char *release);

/* Loads the library for the launcher of this process (open_mpi_search.h), unless it is loaded. ST_USAGE if there is
 * none, or if it cannot work with this launcher. So that the error is not printed by every rank,
 * most ranks exit with its code instead of returning. */
enum status open_mpi_load(struct error *err) MUST_USE;

/* The kind and the path of the loaded library. They are LAUNCHER_NONE and NULL before it is loaded. */
enum launcher_kind open_mpi_kind(void);
const char *open_mpi_path(void);

#endif
