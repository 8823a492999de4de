#include "common/base/os/thread_limits.h"

#include <glob.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/os/control_group.h"
#include "common/base/os/memory_use.h"
#include "common/base/smaller.h"

enum {
    STACK_BYTES = 8 << 20, /* the default of Linux */
    /* The threads to allow for each core: computing, reading and saving each have some, and a worker shares its
     * cores with a server. */
    TASKS_PER_CORE = 6,
    /* The virtual memory that a core needs: its threads' stacks must leave room for the data. */
    BYTES_PER_CORE = 8 * STACK_BYTES,
    PROGRAM_BYTES = 256 << 20
};

/* Counts the threads of all of this user's processes. The link count of /proc/PID/task is two plus the number of
 * threads. */
static size_t tasks_of_user(const char *root)
{
    char pattern[PATH_MAX];
    glob_t found;
    size_t n = 0;
    snprintf(pattern, sizeof pattern, "%s/proc/[0-9]*/task", root);
    if (glob(pattern, GLOB_NOSORT, NULL, &found) != 0) return 0;
    const uid_t user = getuid();
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct stat tasks;
        if (stat(found.gl_pathv[i], &tasks) == 0 && tasks.st_uid == user)
            n += tasks.st_nlink > 2 ? tasks.st_nlink - 2 : 1;
    }
    globfree(&found);
    return n;
}

static size_t tasks_of_host(const char *root)
{
    char path[PATH_MAX];
    size_t n = SIZE_MAX;
    snprintf(path, sizeof path, "%s/proc/loadavg", root);
    FILE *f = fopen(path, "re");
    if (f && fscanf(f, "%*[^/]/%zu", &n) != 1) n = SIZE_MAX;
    if (f) fclose(f);
    return n;
}

static size_t left_of(size_t limit, size_t used)
{
    return limit > used ? limit - used : 0;
}

/* Returns how many of the wanted threads `ulimit -u` allows. It counts the threads of all processes of a user other
 * than root. */
static size_t tasks_for_user(const char *root, size_t wanted)
{
    struct rlimit limit;
    if (getuid() == 0 || getrlimit(RLIMIT_NPROC, &limit) != 0 || left_of(limit.rlim_cur, tasks_of_host(root)) >= wanted)
        return wanted;
    return smaller(wanted, left_of(limit.rlim_cur, tasks_of_user(root)));
}

size_t thread_limits_cores(const char *root, size_t cores)
{
    const size_t tasks = tasks_for_user(root, smaller(cores * TASKS_PER_CORE, tasks_left(root)));
    const size_t bytes = left_of(memory_use_limit(), PROGRAM_BYTES);
    const size_t n = smaller(tasks / TASKS_PER_CORE, bytes / BYTES_PER_CORE);
    return n ? n : 1;
}

void thread_limits_fit_stacks(void)
{
    pthread_attr_t usual;
    size_t bytes;
    if (memory_use_limit() == UINT64_MAX || pthread_getattr_default_np(&usual) != 0) return;
    if (pthread_attr_getstacksize(&usual, &bytes) == 0 && bytes > STACK_BYTES &&
        pthread_attr_setstacksize(&usual, STACK_BYTES) == 0)
        pthread_setattr_default_np(&usual);
    pthread_attr_destroy(&usual);
}
