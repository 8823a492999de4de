#include "common/base/os/file_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/hash.h"

/* ---- the kernel's locks ---- */

static enum file_lock_result by_flock(int fd, enum file_lock_mode mode)
{
    int how = mode == FILE_LOCK_EXCLUSIVE ? LOCK_EX : LOCK_SH;
    if (mode != FILE_LOCK_SHARED_WAITING) how |= LOCK_NB;
    while (flock(fd, how))
        if (errno != EINTR) return errno == EWOULDBLOCK ? FILE_LOCK_HELD : FILE_LOCK_UNSUPPORTED;
    return FILE_LOCK_TAKEN;
}

/* Takes an fcntl() lock that belongs to the open file. A classic one would end when the process closes any
 * descriptor of the file. */
static enum file_lock_result by_fcntl(int fd, enum file_lock_mode mode)
{
    struct flock all = {.l_type = mode == FILE_LOCK_EXCLUSIVE ? F_WRLCK : F_RDLCK};
    int command = mode == FILE_LOCK_SHARED_WAITING ? F_OFD_SETLKW : F_OFD_SETLK;
    while (fcntl(fd, command, &all)) {
        if (errno == EINTR) continue;
        if (errno == EAGAIN || errno == EACCES) return FILE_LOCK_HELD;
        /* A read-only descriptor cannot take an exclusive lock, but can ask whether another lock is in the way. */
        bool answered = errno == EBADF && !fcntl(fd, F_OFD_GETLK, &all);
        return answered && all.l_type != F_UNLCK ? FILE_LOCK_HELD : FILE_LOCK_UNSUPPORTED;
    }
    return FILE_LOCK_TAKEN;
}

enum file_lock_result file_lock(int fd, enum file_lock_mode mode)
{
    enum file_lock_result first = by_flock(fd, mode);
    if (first == FILE_LOCK_HELD) return first;
    enum file_lock_result second = by_fcntl(fd, mode);
    if (second == FILE_LOCK_TAKEN) return first;
    if (second == FILE_LOCK_UNSUPPORTED) return second;
    /* Releases our flock() lock and tries fcntl() again. On file systems that treat both as one kind of lock, such
     * as SMB, the first may have blocked the second. */
    (void)flock(fd, LOCK_UN);
    return by_fcntl(fd, mode);
}

/* ---- holders ---- */

struct holder {
    uint32_t host; /* a hash of the host's name and boot id; processes with equal ones share a kernel */
    uint32_t pids; /* a hash of the boot id and the pid namespace; 0 if unknown */
    uint32_t pid;
    uint32_t born; /* the start time in ticks since the boot, because pids are used again */
};

static void read_line(const char *path, char *line, int size)
{
    FILE *f = fopen(path, "re");
    if (!f || !fgets(line, size, f)) *line = '\0';
    if (f) fclose(f);
}

struct process {
    uint32_t pid, born; /* the id and start time; 0 if /proc does not show the process */
    bool has_ended;     /* the process has ended, but its parent has not collected it */
};

static struct process read_process(const char *path)
{
    enum { START_TIME_FIELD = 22 }; /* see proc_pid_stat(5) */
    char line[1024];
    read_line(path, line, sizeof line);
    const char *at = strrchr(line, ')'); /* the last ')' ends field 2, the name, which may contain anything */
    if (!at || !at[1]) return (struct process){0};
    struct process p = {.pid = (uint32_t)strtoul(line, NULL, 10), .has_ended = at[2] == 'Z' || at[2] == 'X'};
    for (int field = 2; at && field < START_TIME_FIELD; field++) at = strchr(at + 1, ' ');
    p.born = at ? (uint32_t)strtoull(at, NULL, 10) : 0;
    return p;
}

static struct holder this_process(void)
{
    char boot[64], host[256] = "";
    struct stat pids;
    read_line("/proc/sys/kernel/random/boot_id", boot, sizeof boot);
    gethostname(host, sizeof host - 1);
    uint64_t kernel = hash_bytes(boot, strlen(boot), 0);
    struct process self = read_process("/proc/self/stat");
    struct holder h = {
        .host = (uint32_t)hash_bytes(host, strlen(host), kernel), .pid = (uint32_t)getpid(), .born = self.born};
    /* /proc may have been mounted for another namespace, and then shows other pids. */
    if (*boot && self.pid == h.pid && !stat("/proc/self/ns/pid", &pids))
        h.pids = (uint32_t)hash_mix(kernel + pids.st_ino);
    return h;
}

void holder_name(char name[HOLDER_NAME_SIZE])
{
    struct holder h = this_process();
    snprintf(name, HOLDER_NAME_SIZE, "%" PRIx32 "-%" PRIx32 "-%" PRIx32 "-%" PRIx32, h.host, h.pids, h.pid, h.born);
}

/* Parses a name from holder_name(), and returns its length, or 0 if the text does not begin with one. */
static int parse_holder(const char *text, struct holder *h)
{
    uint32_t *const fields[] = {&h->host, &h->pids, &h->pid, &h->born};
    const char *at = text;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        if (i && *at++ != '-') return 0;
        size_t digits = strspn(at, "0123456789abcdef");
        if (!digits || digits > 2 * sizeof *fields[i]) return 0;
        *fields[i] = (uint32_t)strtoul(at, NULL, 16);
        at += digits;
    }
    return h->pid && h->pid <= INT32_MAX ? (int)(at - text) : 0;
}

int holder_name_length(const char *text)
{
    struct holder h;
    return parse_holder(text, &h);
}

static bool is_running(const struct holder *h)
{
    char path[32];
    snprintf(path, sizeof path, "/proc/%" PRIu32 "/stat", h->pid);
    struct process p = read_process(path);
    if (p.pid) return p.born == h->born && !p.has_ended;
    return !kill((pid_t)h->pid, 0) || errno != ESRCH; /* /proc may hide other users */
}

enum holder_state holder_state(const char *name, enum file_lock_result lock)
{
    struct holder h, self = this_process();
    if (lock == FILE_LOCK_HELD) return HOLDER_LIVES;
    if (!parse_holder(name, &h)) return HOLDER_OUT_OF_SIGHT;
    bool is_in_sight = h.pids && h.pids == self.pids;
    if (is_in_sight && !is_running(&h)) return HOLDER_GONE;
    if (h.host != self.host) return HOLDER_OUT_OF_SIGHT;
    if (is_in_sight) return HOLDER_LIVES;
    /* The holder ran in another container of this host, so its pid cannot be looked up. But it shares this kernel's
     * locks, so if we could take the lock, it has ended. */
    return lock == FILE_LOCK_TAKEN ? HOLDER_GONE : HOLDER_OUT_OF_SIGHT;
}
