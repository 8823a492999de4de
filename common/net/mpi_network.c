/* Asking Open MPI, MPICH and UCX about the network (mpi_network.h). */
#include "common/net/mpi_network.h"

#include <dlfcn.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Looks up a function in a library. `function` is the address of a pointer to a function. */
static bool find_function(void *library, const char *name, void *function)
{
    void *symbol = dlsym(library, name);
    memcpy(function, &symbol, sizeof symbol);
    return symbol != NULL;
}

static bool has_rdma_adapter(void)
{
    return access("/dev/infiniband/uverbs0", F_OK) == 0;
}

/* ---- UCX and threads ---- */

/* Opens Open MPI's UCX plug-in, which brings the very UCX that it will use, of several that a host may have.
 * `folder` is relative to that of libmpi. */
static void *open_ucx_plugin(const char *folder)
{
    Dl_info mpi;
    char path[PATH_MAX];
    void *symbol = dlsym(RTLD_DEFAULT, "PMPI_Init");
    const char *slash = symbol && dladdr(symbol, &mpi) ? strrchr(mpi.dli_fname, '/') : NULL;
    if (!slash) return NULL;
    snprintf(path, sizeof path, "%.*s/%s/mca_pml_ucx.so", (int)(slash - mpi.dli_fname), mpi.dli_fname, folder);
    return dlopen(path, RTLD_LAZY);
}

/* Whether UCX was built without support for threads. False also if UCX cannot be asked, as in its old releases. */
static bool ucx_lacks_threads(void *library)
{
    enum { ASK_THREAD_LEVEL = 1, MANY_THREADS = 2 };
    struct {
        uint64_t asked;
        int thread_level;
    } answer = {ASK_THREAD_LEVEL, MANY_THREADS}; /* has the layout of UCX's ucp_lib_attr_t */
    int8_t (*query)(void *);
    return find_function(library, "ucp_lib_query", &query) && query(&answer) == 0 &&
           answer.thread_level != MANY_THREADS;
}

bool mpi_network_needs_thread_multiple(void)
{
    const char *pml = getenv("OMPI_MCA_pml");
    bool is_chosen = pml && *pml != '^', is_named = pml && strstr(pml, "ucx");
    bool may_use_ucx = is_chosen ? is_named : !is_named && !access("/dev/infiniband", F_OK);
    if (!may_use_ucx || ucx_lacks_threads(RTLD_DEFAULT)) return false;
    /* Loads Open MPI's UCX plug-in and leaves it loaded, since Open MPI will use it. Debian installs the plug-in in
     * openmpi/lib/openmpi3, but disables it by default. So that folder is tried only if the user has chosen UCX. */
    void *plugin = open_ucx_plugin("openmpi");
    if (!plugin && is_chosen) plugin = open_ucx_plugin("openmpi/lib/openmpi3");
    return !plugin || !ucx_lacks_threads(plugin);
}

/* ---- the network in use ---- */

/* Whether Open MPI has selected a component. The test is whether its parameters exist, since Open MPI forgets those
 * of all others. */
static bool open_mpi_uses(const char *framework, const char *component)
{
    int (*find)(const char *, const char *, const char *);
    const char *project = strcmp(framework, "btl") == 0 ? "opal" : "ompi";
    return find_function(RTLD_DEFAULT, "mca_base_var_group_find", &find) && find(project, framework, component) >= 0;
}

static void ask_open_mpi(struct mpi_network *out)
{
    /* The networks that can be recognised by Open MPI's components. If several are active, Open MPI uses TCP only as
     * the last choice. */
    static const struct {
        const char *pml, *framework, *component, *name;
    } known[] = {{"cm", "mtl", "psm2", "Omni-Path"},
                 {"cm", "mtl", "ofi", "libfabric"},
                 {"ob1", "btl", "openib", "InfiniBand verbs"},
                 {"ob1", "btl", "usnic", "usNIC"},
                 {"ob1", "btl", "tcp", "TCP"}};
    if (open_mpi_uses("pml", "ucx")) {
        snprintf(out->name, sizeof out->name, "UCX (Open MPI: pml ucx)");
        return;
    }
    for (size_t i = 0; i < sizeof known / sizeof *known && !*out->name; i++) {
        if (!open_mpi_uses("pml", known[i].pml) || !open_mpi_uses(known[i].framework, known[i].component)) continue;
        snprintf(out->name, sizeof out->name, "%s (Open MPI: pml %s, %s %s)", known[i].name, known[i].pml,
                 known[i].framework, known[i].component);
        out->ignores_rdma = strcmp(known[i].component, "tcp") == 0 && has_rdma_adapter();
    }
}

/* Asks MPICH for its network. It tells only what it was built for, in a line such as "MPICH Device: ch4:ofi". */
static void ask_mpich(struct mpi_network *out)
{
    static const char label[] = "MPICH Device:";
    char text[8192 + 1] = ""; /* MPICH's MPI_MAX_LIBRARY_VERSION_STRING */
    int (*version)(char *, int *);
    int length;
    if (find_function(RTLD_DEFAULT, "MPI_Get_library_version", &version)) version(text, &length);
    const char *device = strstr(text, label);
    if (!device) return;
    device += strlen(label);
    device += strspn(device, " \t");
    snprintf(out->name, sizeof out->name, "MPICH's device %.*s", (int)strcspn(device, "\n"), device);
}

struct mpi_network mpi_network_in_use(void)
{
    struct mpi_network network = {0};
    ask_open_mpi(&network);
    if (!*network.name) ask_mpich(&network);
    return network;
}
