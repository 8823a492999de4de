/* Loading Open MPI, and refusing the launchers that it cannot serve (open_mpi.h). */
#include "common/net/open_mpi.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/net/open_mpi_calls.h"
#include "common/net/open_mpi_search.h"

#define LINKING_ADVICE                                                                                                 \
    "to use this MPI, run 'pip install . --config-settings=cmake.define.MTPS_MPI=ON' "                                 \
    "in a clone of mtps"

struct open_mpi_calls open_mpi_calls;

static struct {
    enum launcher_kind kind;
    char path[PATH_MAX];
} loaded;

enum launcher_kind open_mpi_kind(void)
{
    return loaded.kind;
}

const char *open_mpi_path(void)
{
    return loaded.kind == LAUNCHER_NONE ? NULL : loaded.path;
}

enum launcher_kind open_mpi_kind_of(const char *release)
{
    char *end;
    const long major = strtol(release, &end, 10);
    if (major == 5) return LAUNCHER_OPEN_MPI_5;
    const bool is_4_1 = major == 4 && *end == '.' && strtol(end + 1, NULL, 10) >= 1;
    return is_4_1 ? LAUNCHER_OPEN_MPI_4 : LAUNCHER_NONE;
}

/* ---- the library ---- */

/* Writes the path of another file in the folder of `library`. False if there is no such file. */
static bool find_beside(const char *library, const char *name, char path[PATH_MAX])
{
    const char *slash = strrchr(library, '/');
    return slash && snprintf(path, PATH_MAX, "%.*s/%s", (int)(slash - library), library, name) < PATH_MAX &&
           access(path, F_OK) == 0;
}

/* Opens libmpi, whose plug-ins need its symbols to be global. The libraries that Open MPI 4's libmpi depends on are
 * opened first, by their paths, so that the system's files of the same names cannot take their place. */
static void *open_with_parts(const char *library)
{
    static const char *const parts[] = {"libopen-pal.so.40", "libopen-rte.so.40"};
    char path[PATH_MAX];
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (find_beside(library, parts[i], path) && !dlopen(path, RTLD_LAZY | RTLD_GLOBAL)) return NULL;
    return dlopen(library, RTLD_LAZY | RTLD_GLOBAL);
}

/* Opens the library, and undoes its changes to two signals. As soon as UCX is loaded, it handles SIGHUP, which nohup may
 * have ignored, and SIGBUS, which mtps needs for mapped files. */
static void *open_keeping_signals(const char *library)
{
    struct sigaction hangup, bus;
    sigaction(SIGHUP, NULL, &hangup);
    sigaction(SIGBUS, NULL, &bus);
    void *handle = open_with_parts(library);
    sigaction(SIGHUP, &hangup, NULL);
    sigaction(SIGBUS, &bus, NULL);
    return handle;
}

/* Fills open_mpi_calls, and gives the name of a missing symbol or NULL. The search covers the whole process, so that a
 * preloaded profiler gets the calls as it does in a linked program. */
static const char *find_symbols(void)
{
#define FUNCTION(name, ...) {"MPI_" #name, &open_mpi_calls.name},
#define HANDLE(name, type, symbol) {#symbol, &open_mpi_calls.name},
    static const struct {
        const char *name;
        void *member;
    } symbols[] = {OPEN_MPI_FUNCTIONS(FUNCTION) OPEN_MPI_HANDLES(HANDLE)};
    for (size_t i = 0; i < sizeof symbols / sizeof *symbols; i++) {
        void *address = dlsym(RTLD_DEFAULT, symbols[i].name);
        if (!address) return symbols[i].name;
        memcpy(symbols[i].member, &address, sizeof address);
    }
    return NULL;
}

static enum status check_release(enum launcher_kind *kind, struct error *err)
{
    static const char label[] = "Open MPI v";
    char text[8192] = ""; /* room for the longest version text of any MPI */
    int length;
    MPI_Get_library_version(text, &length);
    const bool is_open_mpi = !strncmp(text, label, strlen(label));
    *kind = is_open_mpi ? open_mpi_kind_of(text + strlen(label)) : LAUNCHER_NONE;
    if (*kind != LAUNCHER_NONE) return ST_OK;
    text[strcspn(text, ",\n")] = '\0';
    return error_set(err, ST_USAGE, "%s is %.60s, but mtps needs " OPEN_MPI_RELEASES, loaded.path, text);
}

static enum status open_library(enum launcher_kind *kind, struct error *err)
{
    char host[256] = "";
    gethostname(host, sizeof host - 1);
    open_mpi_search_library(launcher_kind(), loaded.path);
    if (!open_keeping_signals(loaded.path))
        return error_set(err, ST_USAGE, "ranks need " OPEN_MPI_RELEASES ", which cannot be loaded on %s: %s", host,
                         dlerror());
    const char *missing = find_symbols();
    if (missing)
        return error_set(err, ST_USAGE, "%s on %s is not " OPEN_MPI_RELEASES ": it has no %s", loaded.path, host,
                         missing);
    Dl_info found; /* gives the library's full path, which the system's loader may have chosen */
    if (dladdr(MPI_COMM_WORLD, &found)) snprintf(loaded.path, sizeof loaded.path, "%s", found.dli_fname);
    return check_release(kind, err);
}

/* ---- the launcher ---- */

/* Whether the library can talk to srun without PMIx. Only Open MPI 4 can, if it was built for that. */
static bool speaks_pmi2(void)
{
    char path[PATH_MAX];
    return dlsym(RTLD_DEFAULT, "mca_pmix_s2_component") || find_beside(loaded.path, "openmpi/mca_pmix_s2.so", path) ||
           find_beside(loaded.path, "openmpi/lib/openmpi3/mca_pmix_s2.so", path);
}

/* Makes one rank of each host report an error that may occur on only some hosts. It returns ST_USAGE in each host's
 * first rank, and the other ranks exit silently. All but rank 0 wait first: if rank 0 has the error too, mpirun ends
 * them meanwhile, and it is printed only once. */
static enum status refuse_on_each_host(void)
{
    enum { TURN_S = 4 }; /* how long other ranks wait for rank 0's error to end the job, which takes up to 2 s */
    const char *in_step = launcher_kind() == LAUNCHER_SRUN ? getenv("SLURM_LOCALID") : NULL;
    const bool is_first = (in_step ? strtol(in_step, NULL, 10) : launcher_host().rank) == 0;
    if (launcher_rank() != 0) sleep(is_first ? TURN_S : 2 * TURN_S);
    if (!is_first) _exit(status_exit_code(ST_USAGE));
    return ST_USAGE;
}

static enum status refuse_launcher(struct error *err)
{
    error_set(err, ST_USAGE, "%s has started mtps, but this build runs ranks only with " OPEN_MPI_RELEASES,
              launcher_kind() == LAUNCHER_HYDRA ? "the mpirun of MPICH or Intel MPI" : "a launcher without PMIx");
    error_hint(err, ST_USAGE, OPEN_MPI_ADVICE ", and use its mpirun or 'mtps launch'; " LINKING_ADVICE);
    return launcher_refuse_once(ST_USAGE);
}

static enum status refuse_pmi2(struct error *err)
{
    error_set(err, ST_USAGE, "srun has started mtps without PMIx, which %s needs", loaded.path);
    error_hint(err, ST_USAGE, "use 'srun --mpi=pmix', or 'mtps launch' inside the allocation");
    return launcher_refuse_once(ST_USAGE);
}

/* Refuses to run under a script that is itself an MPI rank. Every rank returns this error, because each has its own
 * script, and the other scripts may not call mtps at all. */
static enum status refuse_caller_with_mpi(long caller, struct error *err)
{
    error_set(err, ST_USAGE,
              "process %ld, which has started mtps, is itself MPI rank %ld, so mtps cannot be that rank too", caller,
              launcher_rank());
    return error_hint(err, ST_USAGE,
                      "start mtps itself with mpirun or srun; to run it as one process, "
                      "remove the variables OMPI_*, PMI* and SLURM_* from its environment");
}

/* Fails if an earlier process has already used this MPI rank, as when mpirun starts a script that runs mtps twice.
 * Open MPI 4 would abort then. To detect it, each process leaves a file in the folder of mpirun's daemon, which
 * removes that folder at the end. */
static enum status claim_rank(struct error *err)
{
    const char *folder = getenv("PMIX_SERVER_TMPDIR"), *job = getenv("PMIX_NAMESPACE");
    if (launcher_kind() != LAUNCHER_OPEN_MPI_4 || !folder || !job) return ST_OK;
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/mtps-rank-%s-%ld", folder, job, launcher_rank());
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0) close(fd);
    if (fd >= 0 || errno != EEXIST) return ST_OK;
    error_set(err, ST_USAGE,
              "an earlier mtps command has used the ranks of this mpirun, and Open MPI 4 cannot use them twice");
    error_hint(err, ST_USAGE,
               "give each command its own mpirun, or run the script without mpirun and train with --workers");
    return launcher_refuse_once(ST_USAGE);
}

enum status open_mpi_load(struct error *err)
{
    if (loaded.kind != LAUNCHER_NONE) return ST_OK;
    const enum launcher_kind launcher = launcher_kind();
    const bool has_pmix = getenv("PMIX_RANK");
    if (launcher == LAUNCHER_HYDRA || (launcher == LAUNCHER_NONE && !has_pmix)) return refuse_launcher(err);
    const long caller = open_mpi_search_caller();
    if (caller) return refuse_caller_with_mpi(caller, err);
    TRY(claim_rank(err));
    enum launcher_kind kind = LAUNCHER_NONE;
    if (open_library(&kind, err) != ST_OK) {
        error_hint(err, ST_USAGE, "on every host, " OPEN_MPI_ADVICE ", and use its mpirun or 'mtps launch'");
        return refuse_on_each_host();
    }
    if (launcher == LAUNCHER_SRUN && !has_pmix && !speaks_pmi2()) return refuse_pmi2(err);
    loaded.kind = kind;
    return ST_OK;
}
