/* The lock of a folder (lock.h). DIR/LOCK holds a record of up to three lines:
 *
 *     host=node7 pid=4711 attempt=3 start=1700000000     for people and `mtps launch`
 *     holder=NAME inode=123                              absent in earlier releases
 *     released                                           once the owner has let go
 *
 * Only a new owner changes the first two. The sign of life is the file's time of
 * modification, which needs no space on the disk and cannot damage a successor's record. */
#include "common/store/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/background.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/long_wait.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/file_lock.h"
#include "common/base/os/scratch.h"
#include "common/base/os/shared_file.h"
#include "common/base/work.h"

enum {
    RECORD_BYTES = 512,
    POLL_MS = 50,
    BEAT_S = 1,
    GLANCE_S = 3 * BEAT_S, /* a living owner is almost surely seen in this time */
    BEAT_STACK_BYTES = 256 << 10,
};
static const char RELEASED[] = "released\n";

static bool (*is_stopping)(void); /* or NULL; it stands for the signals of the process */

struct lock {
    char path[PATH_MAX];
    int fd;
    enum file_lock_result kernel;
    uint64_t attempt;
    char record[RECORD_BYTES]; /* what we wrote */
    struct long_wait storage;  /* each try and each beat shows that the file system answers */

    struct background thread;
    pthread_mutex_t mutex; /* guards `stops` */
    pthread_cond_t wake;
    bool stops;
};

/* ---- reading the file ---- */

struct sighting {
    char record[RECORD_BYTES];
    struct stat file;
};

/* It opens the file anew, because only that makes NFS ask the server. A file that cannot be
 * read has an empty record. */
static struct sighting look_at(const char *path)
{
    struct sighting s = {0};
    int fd = shared_file_open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return s;
    if (fstat(fd, &s.file) || pread(fd, s.record, RECORD_BYTES - 1, 0) < 0)
        s = (struct sighting){0};
    close(fd);
    return s;
}

static const char *text_after(const char *record, const char *key)
{
    const char *at = strstr(record, key);
    return at ? at + strlen(key) : "";
}

static uint64_t number_after(const char *record, const char *key)
{
    return strtoull(text_after(record, key), NULL, 10);
}

static void pause_briefly(void)
{
    nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
}

/* ---- judging the owner ---- */

static enum holder_state owner_state(const struct sighting *s,
                                     enum file_lock_result kernel)
{
    const char *holder = text_after(s->record, "\nholder=");
    if (kernel == FILE_LOCK_HELD) return HOLDER_LIVES;
    if (!*holder || strstr(holder, RELEASED)) return HOLDER_GONE;
    enum holder_state state = holder_state(holder, kernel);
    /* The copy of a running job's folder names that job, too. Inodes are only compared on
     * the owner's host, since some file systems number them anew on each. */
    bool is_copy = number_after(holder, " inode=") != s->file.st_ino;
    return state == HOLDER_LIVES && is_copy ? HOLDER_GONE : state;
}

static bool has_changed(const struct sighting *before, const struct sighting *now)
{
    return now->file.st_mtim.tv_sec != before->file.st_mtim.tv_sec ||
           now->file.st_mtim.tv_nsec != before->file.st_mtim.tv_nsec;
}

/* Whether the file changes within this time. A look that hangs counts little, because the owner
 * cannot reach a file server that is away either. */
static bool shows_life(const char *path, const struct sighting *before, double seconds)
{
    while (seconds > 0) {
        double began = clock_seconds();
        pause_briefly();
        struct sighting now = look_at(path);
        if (has_changed(before, &now)) return true;
        seconds -= fmin(clock_seconds() - began, BEAT_S);
    }
    return false;
}

static int first_line(const char *record)
{
    return (int)strcspn(record, "\n");
}

static bool owner_is_gone(const struct lock *l, const struct sighting *s)
{
    enum holder_state state = owner_state(s, l->kernel);
    if (state != HOLDER_OUT_OF_SIGHT) return state == HOLDER_GONE;
    if (shows_life(l->path, s, GLANCE_S)) return false;
    log_line(LOG_WARN, "lock",
             "%s: its owner (%.*s) gives no sign of life; taking over in %d s", l->path,
             first_line(s->record), s->record, LOCK_SILENCE_S - GLANCE_S);
    return !shows_life(l->path, s, LOCK_SILENCE_S - GLANCE_S);
}

bool lock_is_held(const char *dir)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/LOCK", dir);
    int fd = shared_file_open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return errno != ENOENT;
    enum file_lock_result kernel = file_lock(fd, FILE_LOCK_SHARED);
    close(fd);
    struct sighting s = look_at(path);
    enum holder_state state = owner_state(&s, kernel);
    if (state == HOLDER_OUT_OF_SIGHT) return shows_life(path, &s, GLANCE_S);
    return state == HOLDER_LIVES;
}

/* ---- the sign of life ---- */

static void *beat(void *lock)
{
    struct lock *l = lock;
    work_stop_counting();
    pthread_mutex_lock(&l->mutex);
    while (!l->stops) {
        (void)futimens(l->fd, NULL); /* if it fails for long, lock_is_ours() will tell */
        long_wait_renew(&l->storage);
        background_wait_until(&l->wake, &l->mutex, clock_seconds() + BEAT_S);
    }
    pthread_mutex_unlock(&l->mutex);
    return NULL;
}

static enum status start_beating(struct lock *l, struct error *err)
{
    background_condition_init(&l->wake);
    pthread_mutex_init(&l->mutex, NULL);
    l->thread.stack_bytes = BEAT_STACK_BYTES;
    return background_start(&l->thread, "lock", "the thread that keeps the lock",
                            beat, l, err);
}

static void stop_beating(struct lock *l)
{
    pthread_mutex_lock(&l->mutex);
    l->stops = true;
    pthread_cond_signal(&l->wake);
    pthread_mutex_unlock(&l->mutex);
    background_join(&l->thread);
    pthread_cond_destroy(&l->wake);
    pthread_mutex_destroy(&l->mutex);
}

/* ---- taking it ---- */

static enum status write_record(struct lock *l, struct error *err)
{
    char host[128] = "unknown", holder[HOLDER_NAME_SIZE];
    struct stat file;
    if (fstat(l->fd, &file)) return file_error(ST_IO, err, "cannot read it", l->path);
    gethostname(host, sizeof host - 1);
    holder_name(holder);
    int n = snprintf(l->record, sizeof l->record,
                     "host=%s pid=%ld attempt=%" PRIu64 " start=%.0f\n"
                     "holder=%s inode=%" PRIu64 "\n",
                     host, (long)getpid(), l->attempt, clock_unix_seconds(), holder,
                     (uint64_t)file.st_ino);
    ssize_t done = pwrite(l->fd, l->record, (size_t)n, 0);
    if (done >= 0 && done != n) errno = ENOSPC;
    if (done != n || ftruncate(l->fd, n) || !scratch_sync_unless_declared(l->fd, l->path))
        return error_set(err, ST_CANTCREATE, "%s: cannot write it: %s", l->path,
                         strerror(errno));
    return ST_OK;
}

/* Jobs on two hosts may find the owner gone at the same moment. The one that creates
 * LOCK.ATTEMPT succeeds it, since every file system does that atomically. The other gets
 * ST_BUSY, without a message. A claim that no record follows is that of a killed job. */
static enum status succeed(struct lock *l, const struct sighting *last, struct error *err)
{
    char claim[PATH_MAX + 24];
    l->attempt = number_after(last->record, "attempt=") + 1;
    snprintf(claim, sizeof claim, "%s.%" PRIu64, l->path, l->attempt);
    int fd = open(claim, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    if (fd < 0 && errno == EEXIST && shows_life(l->path, last, GLANCE_S)) return ST_BUSY;
    if (fd >= 0) close(fd);
    struct sighting now = look_at(l->path);
    enum status st = strcmp(now.record, last->record) ? ST_BUSY : write_record(l, err);
    unlink(claim);
    snprintf(claim, sizeof claim, "%s.%" PRIu64, l->path, l->attempt - 1);
    unlink(claim); /* the last owner may have been killed before it removed its own */
    return st;
}

static enum status open_and_lock(struct lock *l, struct error *err)
{
    l->fd = open(l->path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    if (l->fd < 0)
        return error_set(err, ST_CANTCREATE, "%s: cannot create it: %s", l->path,
                         strerror(errno));
    l->kernel = file_lock(l->fd, FILE_LOCK_EXCLUSIVE);
    return ST_OK;
}

/* On ST_BUSY the file is closed again, so that a job that waits holds nothing. */
static enum status try_once(struct lock *l, struct error *err)
{
    long_wait_renew(&l->storage);
    TRY(open_and_lock(l, err));
    if (l->kernel == FILE_LOCK_UNSUPPORTED) { /* or NFS's handle was only stale */
        close(l->fd);
        TRY(open_and_lock(l, err));
    }
    struct sighting s = look_at(l->path);
    if (!s.file.st_mode) return file_error(ST_IO, err, "cannot read it", l->path);
    enum status st = owner_is_gone(l, &s) ? succeed(l, &s, err) : ST_BUSY;
    if (st != ST_BUSY) return st;
    close(l->fd);
    l->fd = -1;
    return st;
}

static enum status refuse(const char *path, struct error *err)
{
    struct sighting s = look_at(path);
    s.record[first_line(s.record)] = '\0';
    error_set(err, ST_BUSY, "%s: held by another job (%s)", path,
              *s.record ? s.record : "owner not recorded");
    return error_hint(err, ST_BUSY,
                      "wait for that job, stop it, or use another run directory");
}

/* Whether the file system may be keeping the lock for an owner that has died. */
static bool may_be_orphaned(const struct lock *l, const struct sighting *s)
{
    const char *holder = text_after(s->record, "\nholder=");
    if (l->kernel != FILE_LOCK_HELD || !*holder || strstr(holder, RELEASED)) return false;
    return holder_state(holder, FILE_LOCK_UNSUPPORTED) != HOLDER_LIVES;
}

static enum status refuse_orphan(const char *path, const struct sighting *s,
                                 struct error *err)
{
    return error_set(err, ST_BUSY,
                     "%s: still locked for a job that gives no sign of life (%.*s); "
                     "NFS 3 keeps the lock of a lost host until it returns, "
                     "so if that host is down, remove this file and start again",
                     path, first_line(s->record), s->record);
}

/* The lock is busy. Waits for the file system to drop it, unless its owner turns out to live. */
static enum status outwait_orphan(struct lock *l, struct error *err)
{
    const struct sighting s = look_at(l->path);
    if (!may_be_orphaned(l, &s)) return refuse(l->path, err);
    for (int waited = 0; waited < LOCK_ORPHAN_WAIT_S; waited += BEAT_S) {
        if (is_stopping && is_stopping())
            return error_set(err, ST_STOPPED, "stopped while waiting for %s", l->path);
        if (waited % LONG_WAIT_S == GLANCE_S)
            log_line(LOG_WARN, "lock",
                     "%s: its owner (%.*s) gives no sign of life; "
                     "waiting up to %d s for the file system to drop the lock. "
                     "On NFS 3, remove this file if that host is down",
                     l->path, first_line(s.record), s.record, LOCK_ORPHAN_WAIT_S - waited);
        bool changed = shows_life(l->path, &s, BEAT_S); /* or it was removed */
        enum status st = try_once(l, err);
        if (st != ST_BUSY) return st;
        if (changed) return refuse(l->path, err);
    }
    return refuse_orphan(l->path, &s, err);
}

void lock_stop_waiting_when(bool (*stopping)(void))
{
    is_stopping = stopping;
}

enum status lock_take(const char *dir, double wait_s, struct lock **out,
                      struct error *err)
{
    return lock_take_named(dir, "LOCK", wait_s, out, err);
}

enum status lock_take_named(const char *dir, const char *name, double wait_s,
                            struct lock **out, struct error *err)
{
    if (strlen(dir) + strlen(name) + sizeof "/" > PATH_MAX)
        return error_set(err, ST_CANTCREATE, "%s: the path is too long", dir);
    struct lock *l = mem_zeroed(1, sizeof *l);
    if (!l) return mem_error(err, "lock", sizeof *l);
    snprintf(l->path, sizeof l->path, "%s/%s", dir, name);
    long_wait_begin(&l->storage, "the file system of %s to answer", dir);
    double until = clock_seconds() + wait_s;
    enum status st;
    while ((st = try_once(l, err)) == ST_BUSY && clock_seconds() < until) pause_briefly();
    if (st == ST_BUSY) st = outwait_orphan(l, err);
    if (st == ST_OK) st = start_beating(l, err);
    if (st == ST_OK)
        *out = l;
    else
        lock_release(l);
    return st;
}

/* ---- holding it ---- */

bool lock_is_weak(const struct lock *l)
{
    return l->kernel == FILE_LOCK_UNSUPPORTED;
}

uint64_t lock_attempt(const struct lock *l)
{
    return l->attempt;
}

bool lock_is_ours(const struct lock *l)
{
    /* By path: the folder may have been removed, or replaced with another. */
    struct sighting named = look_at(l->path);
    struct stat held;
    bool same_file = !fstat(l->fd, &held) && held.st_ino == named.file.st_ino &&
                     held.st_dev == named.file.st_dev;
    return same_file && !strcmp(named.record, l->record);
}

void lock_release(struct lock *l)
{
    if (!l) return;
    if (l->thread.running) stop_beating(l);
    if (*l->record && lock_is_ours(l)) {
        ssize_t n = pwrite(l->fd, RELEASED, strlen(RELEASED), (off_t)strlen(l->record));
        (void)n; /* without the line, the next owner finds out as after a kill */
    }
    if (l->fd >= 0) close(l->fd); /* the file stays, with the number of the attempt */
    long_wait_end(&l->storage);
    mem_free(l);
}
