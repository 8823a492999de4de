/* What the MPI library tells about the network that it uses. Its functions are looked up at run
 * time, because each library has other ones. */
#ifndef MTPS_NET_MPI_NETWORK_H
#define MTPS_NET_MPI_NETWORK_H

#include <stdbool.h>

/* Whether Open MPI must be asked for MPI_THREAD_MULTIPLE, although one thread calls it at a time. Ask before
 * MPI_Init. For MPI_THREAD_SERIALIZED, releases before 2024 tell UCX that there is only one thread, and UCX then
 * omits a flush for InfiniBand adapters. But if UCX was built without --enable-mt, that request makes Open MPI abort
 * or fall back on TCP. */
bool mpi_network_needs_thread_multiple(void);

struct mpi_network {
    char name[128];    /* such as "TCP (Open MPI: pml ob1, btl tcp)"; empty if MPI does not tell */
    bool ignores_rdma; /* MPI uses TCP, although this host has an RDMA adapter */
};

/* Describes the network that carries messages to other hosts. Call it after MPI_Init. */
struct mpi_network mpi_network_in_use(void);

#endif
