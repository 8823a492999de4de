#include "common/net/mpi_tuning.h"

#include <dlfcn.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

void mpi_tuning_before_init(void)
{
    /* Turns off the read-ahead buffer of Open MPI's TCP, which costs an extra copy of each byte in it. With that
     * buffer, a poll would also read a message's body together with its head, before we have posted a receive for
     * the body, and that costs yet another copy. */
    setenv("OMPI_MCA_btl_tcp_endpoint_cache", "0", 0);
    /* Makes Open MPI use epoll. With its default, each poll makes the kernel look at the sockets of all peers. */
    setenv("OMPI_MCA_opal_event_include", "epoll,poll", 0);
    /* A plug-in may load UCX, which would take over SIGHUP to turn on its debugging. */
    setenv("UCX_DEBUG_SIGNO", "0", 0);
}

void mpi_tuning_stop_yielding(void)
{
    bool (*set)(bool);
    void *symbol = dlsym(RTLD_DEFAULT, "opal_progress_set_yield_when_idle");
    memcpy(&set, &symbol, sizeof set);
    if (symbol) set(false);
}
