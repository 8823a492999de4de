#include "common/base/os/privacy.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/os/address.h"
#include "common/base/os/file.h"

/* How many output folders this module remembers, to restrict their permissions once they are created. A further one
 * replaces the oldest, but a command has only a handful. */
enum { MOST_GUARDED = 16 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct readers readers;
static char guarded[MOST_GUARDED][PATH_MAX];
static size_t n_guarded;

/* ---- inputs ---- */

static void note(const struct stat *s, struct readers *r)
{
    const bool is_folder = S_ISDIR(s->st_mode);
    if (s->st_mode & (is_folder ? S_IXOTH : S_IROTH)) return;
    const bool has_group = s->st_mode & (is_folder ? S_IXGRP : S_IRGRP);
    pthread_mutex_lock(&lock);
    const bool fits = r->who == READERS_ALL || (r->who == READERS_GROUP && r->group == s->st_gid);
    *r = (struct readers){has_group && fits ? READERS_GROUP : READERS_OWNER, s->st_gid};
    pthread_mutex_unlock(&lock);
}

static void note_folder(const char *path, struct readers *r)
{
    struct stat s;
    if (!address_is(path) && stat(path, &s) == 0 && S_ISDIR(s.st_mode)) note(&s, r);
}

void privacy_note_folder(const char *path)
{
    note_folder(path, &readers);
}

/* Restricts `r`, the users who can read an input file, to those who may enter the folders on its path. The working
 * directory and the folders above it are ignored. Otherwise a private home directory would make every model private. */
static void note_folders_above(const char *file, struct readers *r)
{
    char path[PATH_MAX], here[PATH_MAX];
    if (!realpath(file, path) || !getcwd(here, sizeof here)) return;
    for (char *slash; (slash = strrchr(path, '/'));) {
        const size_t n = (size_t)(slash - path);
        *slash = '\0';
        if (!strncmp(path, here, n) && (here[n] == '/' || !here[n])) return;
        note_folder(path, r);
    }
}

static bool share_folder(const char *a, const char *b)
{
    const char *slash = strrchr(a, '/');
    const size_t n = slash ? (size_t)(slash + 1 - a) : 0;
    return !strncmp(a, b, n) && !strchr(b + n, '/');
}

void privacy_note_files(const char *const *paths, size_t n, struct readers *into)
{
    struct readers *r = into ? into : &readers;
    const char *previous = NULL;
    for (size_t i = 0; i < n; i++) {
        struct stat s;
        if (address_is(paths[i]) || stat(paths[i], &s) != 0 || !S_ISREG(s.st_mode)) continue;
        note(&s, r);
        if (!previous || !share_folder(previous, paths[i])) note_folders_above(paths[i], r);
        previous = paths[i];
    }
}

/* ---- outputs ---- */

void privacy_limit_to(int fd, const struct readers *only)
{
    struct stat s;
    pthread_mutex_lock(&lock);
    const struct readers r = only ? *only : readers;
    pthread_mutex_unlock(&lock);
    if (r.who == READERS_ALL || fstat(fd, &s) != 0) return;
    mode_t mode = s.st_mode & ALLPERMS & ~(mode_t)S_IRWXO;
    if (r.who == READERS_OWNER || (s.st_gid != r.group && fchown(fd, (uid_t)-1, r.group) != 0))
        mode &= ~(mode_t)S_IRWXG;
    else if (S_ISDIR(s.st_mode) && s.st_gid != r.group)
        mode |= S_ISGID; /* the folder's files get its group too */
    (void)fchmod(fd, mode);
}

void privacy_limit(int fd)
{
    privacy_limit_to(fd, NULL);
}

void privacy_limit_folder(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return;
    privacy_limit(fd);
    close(fd);
}

void privacy_guard_folder(const char *path)
{
    if (!path || address_is(path)) return;
    pthread_mutex_lock(&lock);
    snprintf(guarded[n_guarded++ % MOST_GUARDED], PATH_MAX, "%s", path);
    pthread_mutex_unlock(&lock);
}

void privacy_folder_created(const char *path)
{
    bool is_guarded = false;
    pthread_mutex_lock(&lock);
    for (size_t i = 0; readers.who != READERS_ALL && i < MOST_GUARDED && !is_guarded; i++)
        is_guarded = *guarded[i] && file_is_same(guarded[i], path);
    pthread_mutex_unlock(&lock);
    if (is_guarded) privacy_limit_folder(path);
}
