/* Keeps the ports of Open MPI's mpirun off the network when a job has only one host.
 *
 * mpirun listens on all addresses for the daemons of other hosts, even if there are none, and no parameter changes
 * that. So it gets a small library (preload/loopback_listen.c). The library is a part of the program, and reaches
 * mpirun as a file in memory, so nothing has to be installed beside the program. */
#ifndef MTPS_CLI_LAUNCH_LOOPBACK_H
#define MTPS_CLI_LAUNCH_LOOPBACK_H

#include <stddef.h>

#include "common/base/mem.h"
#include "common/base/os/child.h"

extern const unsigned char loopback_library[];
extern const size_t loopback_library_bytes;

/* Makes mpirun preload the library that ties its ports to the loopback device. The library goes into its environment
 * and its keep_fd, which the caller closes unless it is 0. It changes nothing where the system forbids code in a
 * file in memory. */
void loopback_preload(struct child_spec *mpirun, struct arena *arena);

#endif
