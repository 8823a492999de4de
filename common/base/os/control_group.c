#include "common/base/os/control_group.h"

#include <inttypes.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/base/os/thread_limits.h"

enum { PATH = 4096 };

/* Reads a file with one number. "max", or a file that cannot be read, means no limit. */
static uint64_t read_number(const char *dir, const char *name)
{
    char path[PATH + 64];
    uint64_t n = UINT64_MAX;
    snprintf(path, sizeof path, "%s/%s", dir, name);
    FILE *f = fopen(path, "r");
    if (!f) return n;
    if (fscanf(f, "%" SCNu64, &n) != 1) n = UINT64_MAX;
    fclose(f);
    return n;
}

/* Returns the bytes of one of the kernel's lists of cached file pages. They count as used memory, but the kernel
 * frees them when the cgroup needs to. */
static uint64_t reclaimable(const char *dir, const char *list)
{
    char path[PATH + 64], name[64];
    uint64_t n, found = 0;
    snprintf(path, sizeof path, "%s/memory.stat", dir);
    FILE *f = fopen(path, "r");
    while (f && fscanf(f, "%63s %" SCNu64, name, &n) == 2)
        if (!strcmp(name, list) || (!strncmp(name, "total_", 6) && !strcmp(name + 6, list))) found = n;
    if (f) fclose(f);
    return found;
}

/* Gives the limit of one cgroup, or UINT64_MAX when it has none. */
typedef uint64_t (*limit_fn)(const char *dir, bool first_version);

/* Reads a cgroup's memory limit and use. Returns false if it has no limit, for which cgroup v1 writes a huge number. */
static bool read_memory(const char *dir, bool first_version, uint64_t *limit, uint64_t *used)
{
    *limit = read_number(dir, first_version ? "memory.limit_in_bytes" : "memory.max");
    *used = read_number(dir, first_version ? "memory.usage_in_bytes" : "memory.current");
    return *limit < INT64_MAX / 2 && *used != UINT64_MAX;
}

static uint64_t memory_in(const char *dir, bool first_version)
{
    uint64_t limit, used;
    if (!read_memory(dir, first_version, &limit, &used)) return UINT64_MAX;
    uint64_t free = reclaimable(dir, "inactive_file");
    used = used > free ? used - free : 0;
    return limit > used ? limit - used : 0;
}

/* The percentage of the last ten seconds in which the whole cgroup waited for memory; 0 if unknown. */
static unsigned stalled_percent(const char *dir)
{
    char path[PATH + 64];
    unsigned percent = 0;
    snprintf(path, sizeof path, "%s/memory.pressure", dir);
    FILE *f = fopen(path, "r");
    if (f && fscanf(f, "some %*[^\n] full avg10=%u", &percent) != 1) percent = 0;
    if (f) fclose(f);
    return percent;
}

/* Returns a cgroup's memory limit if it is reached, or else UINT64_MAX. Any cgroup that reads large files fills its
 * limit with the page cache, which alone does no harm. */
static uint64_t reached_in(const char *dir, bool first_version)
{
    enum { STALLED_PERCENT = 25 };
    uint64_t limit, used;
    if (!read_memory(dir, first_version, &limit, &used)) return UINT64_MAX;
    uint64_t nearly = limit - limit / 20;
    if (used < nearly) return UINT64_MAX;
    uint64_t cache = reclaimable(dir, "inactive_file") + reclaimable(dir, "active_file");
    bool is_short = used >= nearly + cache || stalled_percent(dir) >= STALLED_PERCENT;
    return is_short ? limit : UINT64_MAX;
}

/* The CPU quota divided by its period: "200000 100000" is 2 processors. */
static uint64_t processors_in(const char *dir, bool first_version)
{
    char path[PATH + 64];
    int64_t quota = -1, period = 0;
    if (first_version) {
        quota = (int64_t)read_number(dir, "cpu.cfs_quota_us"); /* -1: none */
        period = (int64_t)read_number(dir, "cpu.cfs_period_us");
    } else {
        snprintf(path, sizeof path, "%s/cpu.max", dir);
        FILE *f = fopen(path, "r");
        if (f && fscanf(f, "%" SCNd64 " %" SCNd64, &quota, &period) != 2) quota = -1;
        if (f) fclose(f);
    }
    if (quota <= 0 || period <= 0) return UINT64_MAX;
    return quota < period ? 1 : (uint64_t)(quota / period);
}

static uint64_t tasks_in(const char *dir, bool first_version)
{
    (void)first_version; /* cgroup v1 and v2 have the same files */
    const uint64_t limit = read_number(dir, "pids.max"), used = read_number(dir, "pids.current");
    if (limit == UINT64_MAX || used == UINT64_MAX) return UINT64_MAX;
    return limit > used ? limit - used : 0;
}

/* Returns the smallest limit of a cgroup and its ancestors, since limits are inherited. */
static uint64_t least_above(char *dir, size_t top, bool first_version, limit_fn limit)
{
    uint64_t least = UINT64_MAX;
    for (;;) {
        uint64_t n = limit(dir, first_version);
        if (n < least) least = n;
        char *slash = strrchr(dir, '/');
        if (!slash || (size_t)(slash - dir) < top) return least;
        *slash = '\0';
    }
}

/* Is the controller among those of a line such as "4:cpu,cpuacct:/path"? */
static bool controls(const char *names, size_t length, const char *controller)
{
    size_t n = strlen(controller);
    for (const char *end = names + length; names < end; names++) {
        size_t name = strcspn(names, ",:");
        if (name == n && !memcmp(names, controller, n)) return true;
        names += name;
    }
    return false;
}

static uint64_t least_of(const char *root, const char *controller, limit_fn limit)
{
    char line[PATH], dir[2 * PATH + 64];
    uint64_t least = UINT64_MAX;
    snprintf(dir, sizeof dir, "%s/proc/self/cgroup", root);
    FILE *f = fopen(dir, "r");
    while (f && fgets(line, sizeof line, f)) {
        line[strcspn(line, "\n")] = '\0';
        /* A line of /proc/self/cgroup is "0::/path", or "4:memory:/path" in cgroup v1. */
        const char *names = strchr(line, ':'), *path = names ? strchr(names + 1, ':') : NULL;
        if (!path) continue;
        bool first_version = controls(names + 1, (size_t)(path - names - 1), controller);
        if (!first_version && strncmp(line, "0::", 3) != 0) continue;
        snprintf(dir, sizeof dir, "%s/sys/fs/cgroup%s%s", root, first_version ? "/" : "",
                 first_version ? controller : "");
        size_t top = strlen(dir);
        if (strcmp(path + 1, "/") != 0) snprintf(dir + top, sizeof dir - top, "%s", path + 1);
        uint64_t n = least_above(dir, top, first_version, limit);
        if (n < least) least = n;
    }
    if (f) fclose(f);
    return least;
}

uint64_t memory_left(const char *root)
{
    return least_of(root, "memory", memory_in);
}

uint64_t memory_limit_reached(const char *root)
{
    return least_of(root, "memory", reached_in);
}

size_t processors_allowed(const char *root)
{
    uint64_t n = least_of(root, "cpu", processors_in);
    return n < SIZE_MAX ? (size_t)n : SIZE_MAX;
}

uint64_t tasks_left(const char *root)
{
    return least_of(root, "pids", tasks_in);
}

size_t allowed_cores(void)
{
    static _Atomic size_t quota; /* the CPU quota; read once, since every new thread pool asks */
    cpu_set_t mask[8];           /* for 8,192 cores; the call fails if it is too small */
    if (!quota) quota = processors_allowed("");
    if (sched_getaffinity(0, sizeof mask, mask)) return 1;
    size_t cores = (size_t)CPU_COUNT_S(sizeof mask, mask), most = quota;
    return cores < most ? cores : most;
}

size_t usable_cores(void)
{
    /* `fitting` is the most cores whose threads fit within the limits on memory and on the number of processes. It
     * is computed only once, because this process's own threads later use up part of those limits. allowed_cores()
     * is called every time, since the affinity mask may still grow. */
    static _Atomic size_t fitting;
    if (!fitting) fitting = thread_limits_cores("", CPU_SETSIZE);
    const size_t cores = allowed_cores(), most = fitting;
    return cores < most || most == CPU_SETSIZE ? cores : most;
}
