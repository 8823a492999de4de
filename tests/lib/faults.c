/* A library to preload (LD_PRELOAD): calls of the file system and of the hash that are slow or
 * fail, for tests of what a cluster's storage does. FAULTS holds rules, each ended by a `;`:
 *
 *     CALL PATH ACTION RANK TIMES;
 *
 * CALL:   fsync, read, write, readdir, flock, unlink, statvfs, hash, piece or clock; or look, which stands
 *         for stat, lstat, access, opendir and glob; or mkdtemp, which only waits, and does so after the call.
 * PATH:   a part of the file's path, or `*` for any. The call `piece` sends a message
 *         of more than 64 KiB, and its PATH is the channel: control or workers.
 * ACTION: milliseconds to wait before the call; the name of an error; `hold`, which
 *         waits while the working directory contains a file named `hold`; or `kill`, which
 *         ends the process by SIGKILL in place of call number TIMES; or `stop`, which
 *         stops it there, as if its host were lost; or `full`, which
 *         fails that call and all later ones with ENOSPC.
 *         `once` fails call number TIMES with EIO, `burst` also the next two, and `lost` also all
 *         later ones with its path. They print that path, as `print` does for every call.
 *         For clock: milliseconds that the time of day is ahead; or `cpu`, which makes
 *         the monotonic clock count the processor time of the process.
 * RANK:   the rank in the job, or -1 for all.
 * TIMES:  how often the rule applies, or 0 for always.
 *
 * For faults that come and go while a process runs, FAULTS_FILE names a file of 4,096 bytes that
 * holds the rules, padded with zeros. Overwrite it in place, while the process is stopped. */
#undef _FORTIFY_SOURCE /* its inline functions have the names of these */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "common/net/transport.h"

enum { MAX_RULES = 16, PATH_BYTES = 4096, FILE_BYTES = 4096 };

struct rule {
    char call[16], path[256], action[16];
    int rank, times;
    atomic_int used;
    char lost[256]; /* the path of call number `times` */
};

static struct rule rules[MAX_RULES];
static atomic_int n_rules;
static const char *rules_file; /* mapped */

static void read_rules(const char *text)
{
    const char *rank = getenv("OMPI_COMM_WORLD_RANK");
    if (!rank) rank = getenv("PMI_RANK"); /* MPICH */
    int own = rank ? atoi(rank) : 0;
    n_rules = 0;
    for (const char *s = text; s && *s && n_rules < MAX_RULES;) {
        struct rule *r = &rules[n_rules];
        if (sscanf(s, " %15s %255s %15s %d %d", r->call, r->path, r->action, &r->rank, &r->times) != 5) {
            fprintf(stderr, "FAULTS: not a rule: %s\n", s);
            _exit(64);
        }
        r->used = 0;
        n_rules += r->rank < 0 || r->rank == own;
        s = strchr(s, ';');
        s += s != NULL;
    }
}

__attribute__((constructor)) static void find_rules(void)
{
    const char *path = getenv("FAULTS_FILE");
    read_rules(getenv("FAULTS"));
    if (!path) return;
    int fd = open(path, O_RDONLY);
    rules_file = mmap(NULL, FILE_BYTES, PROT_READ, MAP_SHARED, fd, 0);
    if (rules_file == MAP_FAILED) {
        perror(path);
        _exit(64);
    }
    close(fd);
}

/* Reads the rules again if their file has changed. */
static int has_rules(void)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static char known[FILE_BYTES];
    if (!rules_file) return n_rules;
    pthread_mutex_lock(&mutex);
    if (strcmp(known, rules_file) != 0) {
        memcpy(known, rules_file, sizeof known - 1);
        read_rules(known);
    }
    pthread_mutex_unlock(&mutex);
    return n_rules;
}

static int error_number(const char *name)
{
    static const struct {
        const char *name;
        int number;
    } errors[] = {{"EIO", EIO},         {"ENOSPC", ENOSPC}, {"ENOSYS", ENOSYS}, {"ENOLCK", ENOLCK},
                  {"ENOTSUP", ENOTSUP}, {"ESTALE", ESTALE}, {"EBUSY", EBUSY}};
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++)
        if (!strcmp(errors[i].name, name)) return errors[i].number;
    return EINVAL;
}

/* Whether the action `once`, `burst` or `lost` fails this call. */
static int fails_from_nth(struct rule *r, const char *path)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&mutex);
    const int since = ++r->used - r->times;
    if (!since) {
        snprintf(r->lost, sizeof r->lost, "%s", path);
        fprintf(stderr, "FAULTS: %s\n", path);
    }
    pthread_mutex_unlock(&mutex);
    if (since <= 0) return !since;
    if (!strcmp(r->action, "burst")) return since <= 2;
    return !strcmp(r->action, "lost") && !strcmp(r->lost, path);
}

/* What the rules say about this call: waits; gives an error's number, 0 for none. */
static int meet(const char *call, const char *path)
{
    for (int i = 0; i < n_rules; i++) {
        struct rule *r = &rules[i];
        if (strcmp(r->call, call) || (strcmp(r->path, "*") && !strstr(path, r->path))) continue;
        if (!strcmp(r->action, "kill") || !strcmp(r->action, "stop")) {
            if (atomic_fetch_add(&r->used, 1) + 1 == r->times)
                kill(getpid(), strcmp(r->action, "kill") ? SIGSTOP : SIGKILL);
            continue;
        }
        if (!strcmp(r->action, "print")) {
            fprintf(stderr, "FAULTS: %s\n", path);
            continue;
        }
        if (!strcmp(r->action, "once") || !strcmp(r->action, "burst") || !strcmp(r->action, "lost")) {
            if (fails_from_nth(r, path)) return EIO;
            continue;
        }
        if (!strcmp(r->action, "full")) {
            if (atomic_fetch_add(&r->used, 1) + 1 >= r->times) return ENOSPC;
            continue;
        }
        if (r->times && atomic_fetch_add(&r->used, 1) >= r->times) continue;
        if (!strcmp(r->action, "hold")) {
            int saved = errno;
            while (!faccessat(AT_FDCWD, "hold", F_OK, 0)) usleep(10000);
            errno = saved;
            continue;
        }
        long ms = strtol(r->action, NULL, 10);
        if (!ms) return error_number(r->action);
        /* As a disk does, it takes no notice of signals. */
        struct timespec left = {ms / 1000, ms % 1000 * 1000000};
        while (nanosleep(&left, &left) && errno == EINTR) {
        }
    }
    return 0;
}

static int meet_fd(const char *call, int fd)
{
    char link[64], path[PATH_BYTES];
    if (!has_rules()) return 0;
    int kept = errno;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t n = readlink(link, path, sizeof path - 1);
    path[n > 0 ? n : 0] = '\0';
    errno = kept;
    return meet(call, path);
}

/* next: the call as the C library has it. */
#define NEXT(name)                                                                                                     \
    static __typeof__(&name) next;                                                                                     \
    if (!next) {                                                                                                       \
        void *found = dlsym(RTLD_NEXT, #name);                                                                         \
        memcpy(&next, &found, sizeof next);                                                                            \
    }

#define FAIL_AS(call, fd)                                                                                              \
    do {                                                                                                               \
        int why = meet_fd(call, fd);                                                                                   \
        if (why) return errno = why, -1;                                                                               \
    } while (0)

int fsync(int fd)
{
    NEXT(fsync)
    FAIL_AS("fsync", fd);
    return next(fd);
}

char *mkdtemp(char *pattern)
{
    NEXT(mkdtemp)
    char *made = next(pattern);
    if (made && has_rules()) meet("mkdtemp", made);
    return made;
}

int flock(int fd, int operation)
{
    NEXT(flock)
    FAIL_AS("flock", fd);
    return next(fd, operation);
}

ssize_t read(int fd, void *to, size_t n)
{
    NEXT(read)
    FAIL_AS("read", fd);
    return next(fd, to, n);
}

ssize_t pread(int fd, void *to, size_t n, off_t at)
{
    NEXT(pread)
    FAIL_AS("read", fd);
    return next(fd, to, n, at);
}

ssize_t pread64(int fd, void *to, size_t n, off_t at)
{
    NEXT(pread64)
    FAIL_AS("read", fd);
    return next(fd, to, n, at);
}

ssize_t write(int fd, const void *from, size_t n)
{
    NEXT(write)
    FAIL_AS("write", fd);
    return next(fd, from, n);
}

ssize_t pwrite(int fd, const void *from, size_t n, off_t at)
{
    NEXT(pwrite)
    FAIL_AS("write", fd);
    return next(fd, from, n, at);
}

ssize_t pwrite64(int fd, const void *from, size_t n, off_t at)
{
    NEXT(pwrite64)
    FAIL_AS("write", fd);
    return next(fd, from, n, at);
}

struct dirent *readdir(DIR *dir)
{
    NEXT(readdir)
    int why = meet_fd("readdir", dirfd(dir));
    if (why) errno = why;
    return why ? NULL : next(dir);
}

/* By the folder's path: a file there is busy. */
int unlinkat(int dir, const char *name, int flags)
{
    NEXT(unlinkat)
    if (!flags) FAIL_AS("unlink", dir);
    return next(dir, name, flags);
}

int statvfs(const char *path, struct statvfs *out)
{
    NEXT(statvfs)
    int why = has_rules() ? meet("statvfs", path) : 0;
    int done = next(path, out);
    if (why == ENOSPC) out->f_bavail = 0; /* a full file system says so */
    return why && why != ENOSPC ? (errno = why, -1) : done;
}

static int look_fails(const char *path)
{
    int why = has_rules() ? meet("look", path) : 0;
    if (why) errno = why;
    return why;
}

int stat(const char *path, struct stat *out)
{
    NEXT(stat)
    return look_fails(path) ? -1 : next(path, out);
}

int lstat(const char *path, struct stat *out)
{
    NEXT(lstat)
    return look_fails(path) ? -1 : next(path, out);
}

int access(const char *path, int mode)
{
    NEXT(access)
    return look_fails(path) ? -1 : next(path, mode);
}

DIR *opendir(const char *path)
{
    NEXT(opendir)
    return look_fails(path) ? NULL : next(path);
}

int glob(const char *path, int flags, int (*on_error)(const char *, int), glob_t *out)
{
    NEXT(glob)
    return look_fails(path) ? GLOB_ABORTED : next(path, flags, on_error, out);
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    NEXT(clock_gettime)
    long ahead = 0;
    for (int i = 0; i < n_rules; i++) {
        if (strcmp(rules[i].call, "clock")) continue;
        if (clock == CLOCK_REALTIME) ahead += strtol(rules[i].action, NULL, 10) / 1000;
        if (clock == CLOCK_MONOTONIC && !strcmp(rules[i].action, "cpu")) clock = CLOCK_PROCESS_CPUTIME_ID;
    }
    int done = next(clock, now);
    now->tv_sec += ahead;
    return done;
}

int EVP_DigestUpdate(void *context, const void *data, size_t n); /* of libcrypto */
int EVP_DigestUpdate(void *context, const void *data, size_t n)
{
    NEXT(EVP_DigestUpdate)
    if (n_rules && meet("hash", "")) return 0;
    return next(context, data, n);
}

/* MPI's handles are pointers or integers, and either fits into a register. Each message begins with
 * a head that has its size (common/net/transport_mpi_impl.h). */
int MPI_Isend(const void *data, int n, uintptr_t type, int to, int tag, uintptr_t comm, void *request);
int MPI_Isend(const void *data, int n, uintptr_t type, int to, int tag, uintptr_t comm, void *request)
{
    NEXT(MPI_Isend)
    uint64_t head[2] = {0};
    if (n >= (int)sizeof head) memcpy(head, data, sizeof head);
    const bool is_piece = !memcmp(head, "MTPSHEAD", sizeof *head) && head[1] > 64 << 10;
    if (is_piece && tag == CHANNEL_CONTROL) meet("piece", "control");
    if (is_piece && tag == CHANNEL_WORKERS) meet("piece", "workers");
    return next(data, n, type, to, tag, comm, request);
}
