/* A library to preload (LD_PRELOAD). It makes one folder behave like a file server of a fixed speed,
 * which all processes share, and counts the bytes that it moves.
 *
 *     SHARED_DISK         the folder, as an absolute path without links
 *     SHARED_DISK_RATE    bytes a second, for reads and writes together
 *     SHARED_DISK_KINDS   words with a space between them; a file's kind is the first word in its path
 *     SHARED_DISK_STATE   a file of 4,096 zeros, which holds struct state
 *
 * Hosts have no cache here, so each read counts. Each page of a mapping that a process has touched
 * counts once, when the mapping or the process ends. The buffered calls of stdio are not seen. */
#undef _FORTIFY_SOURCE /* its inline functions have the names of these */
#undef _FILE_OFFSET_BITS
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { MOST_KINDS = 32, MOST_MAPPINGS = 256, SLICE_BYTES = 1 << 20, NOT_SHARED = -1 };
enum way { READ, WRITTEN, MAPPED, WAYS };

/* figures.py reads this. The kind after the last word stands for all other files. */
static struct state {
    _Atomic uint64_t free_at_ns; /* when the server will have done all that it was asked */
    _Atomic uint64_t bytes[MOST_KINDS + 1][WAYS];
} *state;

static const char *folder, *kinds[MOST_KINDS];
static int n_kinds;
static double ns_per_byte;

static struct mapping {
    _Atomic(void *) data;
    size_t bytes;
    int kind;
} mappings[MOST_MAPPINGS];

/* next: the call as the C library has it. */
#define NEXT(name)                                                                       \
    static __typeof__(&name) next;                                                       \
    if (!next) {                                                                         \
        void *found = dlsym(RTLD_NEXT, #name);                                           \
        memcpy(&next, &found, sizeof next);                                              \
    }

__attribute__((constructor)) static void open_state(void)
{
    const char *path = getenv("SHARED_DISK_STATE"), *rate = getenv("SHARED_DISK_RATE");
    const char *words = getenv("SHARED_DISK_KINDS");
    folder = getenv("SHARED_DISK");
    const int fd = path && rate && words && folder ? open(path, O_RDWR | O_CLOEXEC) : -1;
    void *mapped = mmap(NULL, sizeof *state, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (fd < 0 || mapped == MAP_FAILED || !(strtod(rate, NULL) > 0)) {
        fputs("a variable SHARED_DISK... is missing or wrong\n", stderr);
        _exit(64);
    }
    close(fd);
    folder = strdup(folder);
    ns_per_byte = 1e9 / strtod(rate, NULL);
    for (char *rest = strdup(words); rest && n_kinds < MOST_KINDS;)
        kinds[n_kinds++] = strsep(&rest, " ");
    state = mapped;
}

static int kind_of(int fd)
{
    char link[64], path[PATH_MAX];
    if (!state || fd < 0) return NOT_SHARED;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t n = readlink(link, path, sizeof path - 1);
    path[n > 0 ? n : 0] = '\0';
    if (strncmp(path, folder, strlen(folder)) != 0) return NOT_SHARED;
    int kind = 0;
    while (kind < n_kinds && !strstr(path + strlen(folder), kinds[kind])) kind++;
    return kind;
}

/* Queues behind the other processes' requests. A large one takes turns with them. */
static void carry(int kind, enum way way, uint64_t bytes)
{
    state->bytes[kind][way] += bytes;
    for (uint64_t slice; bytes; bytes -= slice) {
        struct timespec t;
        clock_gettime(CLOCK_MONOTONIC, &t);
        const uint64_t now = (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
        uint64_t free_at = state->free_at_ns, done;
        slice = bytes < SLICE_BYTES ? bytes : SLICE_BYTES;
        do {
            done = (free_at > now ? free_at : now) +
                   (uint64_t)((double)slice * ns_per_byte);
        } while (!atomic_compare_exchange_weak(&state->free_at_ns, &free_at, done));
        /* A short sleep would take far longer than it should. A later call makes up for it. */
        if (done - now < 1000000) continue;
        t = (struct timespec){(time_t)(done / 1000000000u), (long)(done % 1000000000u)};
        while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &t, NULL) == EINTR) {
        }
    }
}

static ssize_t moved(int fd, enum way way, ssize_t n)
{
    const int kept = errno, kind = n > 0 ? kind_of(fd) : NOT_SHARED;
    if (kind != NOT_SHARED) carry(kind, way, (uint64_t)n);
    errno = kept;
    return n;
}

/* ---- reads and writes ---- */

#define AT_POSITION(name, way, buffer)                                                   \
    ssize_t name(int fd, buffer data, size_t n)                                          \
    {                                                                                    \
        NEXT(name)                                                                       \
        return moved(fd, way, next(fd, data, n));                                        \
    }
#define AT_OFFSET(name, way, buffer)                                                     \
    ssize_t name(int fd, buffer data, size_t n, off_t offset)                            \
    {                                                                                    \
        NEXT(name)                                                                       \
        return moved(fd, way, next(fd, data, n, offset));                                \
    }

AT_POSITION(read, READ, void *)
AT_POSITION(write, WRITTEN, const void *)
AT_OFFSET(pread, READ, void *)
AT_OFFSET(pread64, READ, void *)
AT_OFFSET(pwrite, WRITTEN, const void *)
AT_OFFSET(pwrite64, WRITTEN, const void *)

ssize_t copy_file_range(int from, off64_t *from_at, int to, off64_t *to_at, size_t n,
                        unsigned flags)
{
    NEXT(copy_file_range)
    return moved(to, WRITTEN, moved(from, READ, next(from, from_at, to, to_at, n, flags)));
}

/* ---- mappings ---- */

static uint64_t touched_bytes(const void *data, size_t bytes)
{
    enum { AT_ONCE = 1024, PRESENT_BIT = 63 };
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    const int fd = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
    uint64_t entries[AT_ONCE], n_touched = 0;
    size_t at = (uintptr_t)data / page;
    for (size_t left = (bytes + page - 1) / page, n; left; left -= n, at += n) {
        n = left < AT_ONCE ? left : AT_ONCE;
        const bool is_known = pread(fd, entries, 8 * n, (off_t)(8 * at)) > 0;
        for (size_t i = 0; i < n; i++) n_touched += !is_known || entries[i] >> PRESENT_BIT;
    }
    close(fd);
    return n_touched * page;
}

static void end_mapping(struct mapping *m)
{
    const struct mapping was = {m->data, m->bytes, m->kind};
    m->data = NULL;
    carry(was.kind, MAPPED, touched_bytes(was.data, was.bytes));
}

/* The allocator may call this before dlsym() can work, so it asks the kernel itself. */
void *mmap(void *address, size_t bytes, int protection, int flags, int fd, off_t offset)
{
    void *data = (void *)syscall(SYS_mmap, address, bytes, protection, flags, fd, offset);
    const int kind = data == MAP_FAILED ? NOT_SHARED : kind_of(fd);
    for (size_t i = 0; kind != NOT_SHARED && i < MOST_MAPPINGS; i++) {
        void *none = NULL;
        if (!atomic_compare_exchange_strong(&mappings[i].data, &none, data)) continue;
        mappings[i].bytes = bytes;
        mappings[i].kind = kind;
        break;
    }
    return data;
}

int munmap(void *data, size_t bytes)
{
    for (size_t i = 0; data && i < MOST_MAPPINGS; i++)
        if (mappings[i].data == data) end_mapping(&mappings[i]);
    return (int)syscall(SYS_munmap, data, bytes);
}

__attribute__((destructor)) static void end_mappings(void)
{
    for (size_t i = 0; i < MOST_MAPPINGS; i++)
        if (mappings[i].data) end_mapping(&mappings[i]);
}
