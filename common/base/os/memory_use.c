#include "common/base/os/memory_use.h"

#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include "common/base/os/control_group.h"

enum { PATH = 4096 };

/* Reads the value of a line such as "VmRSS:   1234 kB". */
static uint64_t read_bytes(const char *path, const char *label)
{
    FILE *f = fopen(path, "re");
    if (!f) return 0;
    uint64_t kib = 0;
    size_t n = strlen(label);
    for (char line[256]; fgets(line, sizeof line, f);)
        if (!strncmp(line, label, n)) kib = strtoull(line + n, NULL, 10);
    fclose(f);
    return kib * 1024;
}

uint64_t memory_use_available(const char *root)
{
    char path[PATH];
    snprintf(path, sizeof path, "%s/proc/meminfo", root);
    uint64_t host = read_bytes(path, "MemAvailable:"), group = memory_left(root);
    return host < group ? host : group;
}

uint64_t memory_use_resident(const char *root, int pid)
{
    char path[PATH];
    snprintf(path, sizeof path, "%s/proc/%d/status", root, pid);
    return read_bytes(path, "VmRSS:");
}

uint64_t memory_use_private(const char *root, int pid)
{
    char path[PATH];
    snprintf(path, sizeof path, "%s/proc/%d/status", root, pid);
    const uint64_t bytes = read_bytes(path, "RssAnon:"); /* not every kernel reports RssAnon */
    return bytes ? bytes : memory_use_resident(root, pid);
}

uint64_t memory_use_private_peak(const char *root, int pid)
{
    char path[PATH];
    snprintf(path, sizeof path, "%s/proc/%d/status", root, pid);
    const uint64_t files = read_bytes(path, "RssFile:");
    const uint64_t peak = read_bytes(path, "VmHWM:");
    return peak > files ? peak - files : memory_use_private(root, pid);
}

uint64_t memory_use_peak(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_SELF, &usage) ? 0 : (uint64_t)usage.ru_maxrss << 10;
}

uint64_t memory_use_limit(void)
{
    static const int resources[] = {RLIMIT_AS, RLIMIT_DATA};
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i < sizeof resources / sizeof *resources; i++) {
        struct rlimit limit;
        if (!getrlimit(resources[i], &limit) && limit.rlim_cur < least) least = limit.rlim_cur;
    }
    return least;
}

bool memory_use_can_map(size_t bytes)
{
    void *p = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return p != MAP_FAILED && munmap(p, bytes) == 0;
}

void memory_use_give_back(uint64_t freed)
{
    enum { WORTHWHILE = 2 << 20 };
    if (freed >= WORTHWHILE) malloc_trim(0);
}

static memory_listener *_Atomic the_listener;

void memory_use_listen(memory_listener *listener)
{
    the_listener = listener;
}

void memory_use_expect(uint64_t bytes, const char *what, const char *path)
{
    memory_listener *const listener = the_listener;
    if (listener && bytes > MEMORY_USE_FEW_BYTES) listener(bytes, what, path);
}

void memory_use_fit_limit(void)
{
    enum { MANY = 64 };
    uint64_t gib = memory_use_limit() >> 30;
    if (gib < MANY) mallopt(M_ARENA_MAX, gib ? (int)gib : 1);
}
