#include "common/net/mpi_tuning.h"

#include <dlfcn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    DEFAULT_EAGER_LIMIT = 64 << 10,
    EAGER_LIMIT =
        512 << 10,         /* fewer system calls and polls; still within a core's cache */
    HEADER_BYTES = 1 << 10 /* of either limit are left to Open MPI */
};

size_t mpi_tuning_before_init(void)
{
    static const char eager[] = "OMPI_MCA_btl_tcp_eager_limit",
                      fragment[] = "OMPI_MCA_btl_tcp_max_send_size";
    /* Bytes that are read ahead take an extra copy. They also make one poll read the segments
     * after a head, for which no receive is posted yet, and that costs another copy. */
    setenv("OMPI_MCA_btl_tcp_endpoint_cache", "0", 0);
    if (getenv(eager) || getenv(fragment)) return DEFAULT_EAGER_LIMIT - HEADER_BYTES;
    char limit[16];
    snprintf(limit, sizeof limit, "%d", EAGER_LIMIT);
    setenv(eager, limit, 0);
    setenv(fragment, limit, 0);
    return EAGER_LIMIT - HEADER_BYTES;
}

bool mpi_tuning_may_use_ucx(void)
{
    const char *pml = getenv("OMPI_MCA_pml");
    if (pml && *pml != '^') return strstr(pml, "ucx") != NULL;
    return access("/dev/infiniband", F_OK) == 0;
}

void mpi_tuning_stop_yielding(void)
{
    bool (*set)(bool);
    void *symbol = dlsym(RTLD_DEFAULT, "opal_progress_set_yield_when_idle");
    memcpy(&set, &symbol, sizeof set);
    if (symbol) set(false);
}
