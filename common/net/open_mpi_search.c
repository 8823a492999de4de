/* Looking for Open MPI's programs and its library (open_mpi_search.h). */
#include "common/net/open_mpi_search.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/os/child.h"
#include "common/base/os/fork_server.h"
#include "common/base/os/launcher.h"
#include "common/base/os/program_path.h"

#define LIBRARY "libmpi.so.40"

static bool join(const char *folder, const char *name, char path[PATH_MAX])
{
    return snprintf(path, PATH_MAX, "%s/%s", folder, name) < PATH_MAX;
}

static bool find_in(const char *folder, const char *name, char path[PATH_MAX])
{
    return join(folder, name, path) && access(path, F_OK) == 0;
}

/* Removes the last `n` parts of a path. */
static void go_up(char *path, int n)
{
    for (char *slash; n > 0 && (slash = strrchr(path, '/')); n--) *slash = '\0';
}

/* Takes the next folder from a list such as PATH, which may be NULL. */
static bool next_folder(const char **list, char folder[PATH_MAX])
{
    if (!*list) return false;
    *list += strspn(*list, ":");
    const size_t n = strcspn(*list, ":");
    snprintf(folder, PATH_MAX, "%.*s", (int)n, *list);
    *list += n;
    return n > 0;
}

/* ---- mpirun ---- */

/* Gives the folder into which pip has installed this program's package, if it has. */
static bool find_site_packages(char folder[PATH_MAX])
{
    static const char packaged[] = "/mtps/native/bin/mtps"; /* where cmake/Wheel.cmake installs the program */
    if (!realpath(CHILD_SELF, folder) || strlen(folder) < strlen(packaged)) return false;
    char *end = folder + strlen(folder) - strlen(packaged);
    if (strcmp(end, packaged) != 0) return false;
    *end = '\0';
    return true;
}

bool open_mpi_search_mpirun(bool (*accept)(const char *mpirun, void *context), void *context, char path[PATH_MAX])
{
    /* Debian installs several MPIs side by side, and `mpirun` is any of them. */
    static const char *const names[] = {"mpirun.openmpi", "mpirun"};
    char folder[PATH_MAX];
    for (const char *list = getenv("PATH"); next_folder(&list, folder);)
        for (size_t i = 0; i < sizeof names / sizeof *names; i++)
            if (find_in(folder, names[i], path) && accept(path, context)) return true;
    if (!find_site_packages(folder)) return false;
    if (find_in(folder, "bin/mpirun", path) && accept(path, context))
        return true;  /* `pip install --target` puts mpirun in bin/ beside the packages */
    go_up(folder, 3); /* leaves lib/python3.N/site-packages */
    return find_in(folder, "bin/mpirun", path) && accept(path, context);
}

/* ---- the library ---- */

/* Finds the library in the installation that has PREFIX/bin/PROGRAM. `library` has PATH_MAX bytes. */
static bool find_for_program(const char *program, void *library)
{
    static const char *const places[] = {"lib/" LIBRARY, "lib64/" LIBRARY,
#ifdef __aarch64__
                                         "lib/aarch64-linux-gnu/" LIBRARY
#else
                                         "lib/x86_64-linux-gnu/" LIBRARY
#endif
    };
    char prefix[PATH_MAX];
    if (!realpath(program, prefix)) return false;
    go_up(prefix, 2);
    for (size_t i = 0; i < sizeof places / sizeof *places; i++)
        if (find_in(prefix, places[i], library)) return true;
    return false;
}

/* Gives the first file that a process has mapped and whose path contains `part`. */
static bool find_mapped(long pid, const char *part, char path[PATH_MAX])
{
    char line[PATH_MAX + 128];
    snprintf(line, sizeof line, "/proc/%ld/maps", pid);
    FILE *maps = fopen(line, "re");
    if (!maps) return false;
    const char *file = NULL;
    while (!file && fgets(line, sizeof line, maps)) file = strstr(line, part) ? strchr(line, '/') : NULL;
    fclose(maps);
    if (file) snprintf(path, PATH_MAX, "%.*s", (int)strcspn(file, "\n"), file);
    return file != NULL;
}

/* Finds the library of the mpirun that has started this rank. Open MPI 5 tells its ranks the folder, since its
 * daemon may belong to a separate installation of PRRTE. The daemons of earlier releases have loaded a part of Open
 * MPI, which lies beside the library. */
static bool find_of_launcher(enum launcher_kind launcher, char path[PATH_MAX])
{
    char file[PATH_MAX];
    const long daemon = launcher_ancestors().daemon;
    const char *told = getenv("OMPI_LIBDIR_LOC");
    if (launcher == LAUNCHER_OPEN_MPI_5 && told && find_in(told, LIBRARY, path)) return true;
    if (!daemon) return false;
    if (find_mapped(daemon, "/libopen-pal", file) && access(file, F_OK) == 0) {
        go_up(file, 1);
        return join(file, LIBRARY, path);
    }
    snprintf(file, sizeof file, "/proc/%ld/exe", daemon);
    return find_for_program(file, path);
}

static bool find_of_user(char path[PATH_MAX])
{
    char other[PATH_MAX];
    const char *named = getenv("MTPS_MPIRUN");
    if (named && *named && !strchr(named, '/') && program_path_find(named, other)) named = other;
    if (named && find_for_program(named, path)) return true;
    for (const char *list = getenv("LD_LIBRARY_PATH"); next_folder(&list, other);)
        if (find_in(other, LIBRARY, path)) return true;
    return open_mpi_search_mpirun(find_for_program, path, other);
}

void open_mpi_search_library(enum launcher_kind launcher, char path[PATH_MAX])
{
    if (!find_of_launcher(launcher, path) && !find_of_user(path)) snprintf(path, PATH_MAX, LIBRARY);
}

/* ---- a caller that is a rank itself ---- */

static bool has_socket(long pid, unsigned long inode)
{
    char path[64], wanted[64], target[sizeof wanted];
    snprintf(path, sizeof path, "/proc/%ld/fd", pid);
    const ssize_t n = snprintf(wanted, sizeof wanted, "socket:[%lu]", inode);
    DIR *files = opendir(path);
    if (!files) return false;
    bool is_found = false;
    for (const struct dirent *file; !is_found && (file = readdir(files));)
        is_found = readlinkat(dirfd(files), file->d_name, target, sizeof target) == n && !memcmp(target, wanted, n);
    closedir(files);
    return is_found;
}

static bool is_connected(long pid, unsigned long port)
{
    char line[256];
    FILE *table = fopen("/proc/net/tcp", "re");
    if (!table) return false;
    bool is_found = false;
    while (!is_found && fgets(line, sizeof line, table)) {
        char remote[16], inode[24];
        is_found = sscanf(line, "%*s %*s %*[^:]:%15s %*s %*s %*s %*s %*s %*s %23s", remote, inode) == 2 &&
                   strtoul(remote, NULL, 16) == port && has_socket(pid, strtoul(inode, NULL, 10));
    }
    fclose(table);
    return is_found;
}

/* Whether a process has called MPI_Init, which connects to the PMIx server of the launcher. The library alone proves
 * nothing where the user preloads it. */
static bool uses_mpi(long pid)
{
    char file[PATH_MAX];
    if (pid == getpid() || !find_mapped(pid, "/libmpi.so", file)) return false;
    const char *server = getenv("PMIX_SERVER_URI2"), *port = server ? strrchr(server, ':') : NULL;
    return port ? is_connected(pid, strtoul(port + 1, NULL, 10)) : !find_mapped(getpid(), "/libmpi.so", file);
}

long open_mpi_search_caller(void)
{
    const char *task = launcher_kind() == LAUNCHER_SRUN ? getenv("SLURM_TASK_PID") : NULL;
    const long callers[] = {fork_server_caller(), task ? strtol(task, NULL, 10) : launcher_ancestors().started};
    for (size_t i = 0; i < sizeof callers / sizeof *callers; i++)
        if (uses_mpi(callers[i])) return callers[i];
    return 0;
}
