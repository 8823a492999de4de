#include "common/base/os/privacy.h"

#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/os/acl.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/base/os/scratch.h"

/* How many output folders this module remembers, to restrict their permissions once they are created. A further one
 * replaces the oldest, but a command has only a handful. */
enum { MOST_GUARDED = 16 };
/* How many folders readers.closed_folders can name. A further one restricts all outputs. */
enum { MOST_CLOSED = 32 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct readers readers;
static char guarded[MOST_GUARDED][PATH_MAX];
static size_t n_guarded;
static struct {
    char path[PATH_MAX];
    struct readers readers;
} closed[MOST_CLOSED];
static size_t n_closed;

/* Whether a real path is `folder` or lies below it. The root is "". */
static bool is_within(const char *path, const char *folder)
{
    const size_t n = strlen(folder);
    return !strncmp(path, folder, n) && (path[n] == '/' || !path[n]);
}

/* Cuts the last name off a real path. False if that leaves the root. */
static bool go_up(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash) *slash = '\0';
    return slash && *path;
}

/* Restricts `r` to the users who are also among `other`. */
static void intersect(struct readers *r, struct readers other)
{
    if (r->who == READERS_GROUP && other.who == READERS_GROUP && r->group != other.group) other.who = READERS_SOME;
    if (other.who <= r->who) return;
    r->who = other.who;
    r->group = other.group;
}

/* ---- inputs ---- */

/* Returns who may read a file, or enter a folder. */
static struct readers readers_of(const char *path, const struct stat *s)
{
    const mode_t right = S_ISDIR(s->st_mode) ? S_IXOTH : S_IROTH;
    const bool others_may = s->st_mode & right;
    struct acl acl;
    if (!(s->st_mode >> 3 & right)) return (struct readers){.who = others_may ? READERS_SOME : READERS_OWNER};
    const bool has_acl = acl_read(path, &acl), group_may = !has_acl || acl_group_rights(&acl) & right;
    if (group_may && !(has_acl && acl_denied_rights(&acl) & right))
        return others_may ? (struct readers){.who = READERS_ALL} : (struct readers){READERS_GROUP, .group = s->st_gid};
    if (others_may || group_may) return (struct readers){.who = READERS_SOME};
    return (struct readers){.who = acl_named_rights(&acl) & right ? READERS_SOME : READERS_OWNER};
}

static void note(struct readers of_input, struct readers *r)
{
    pthread_mutex_lock(&lock);
    intersect(r, of_input);
    pthread_mutex_unlock(&lock);
}

static bool contains_home(const char *folder)
{
    char real[PATH_MAX], texts[4096];
    struct passwd entry, *user = NULL;
    const char *home = getenv("HOME");
    if (!home && getpwuid_r(geteuid(), &entry, texts, sizeof texts, &user) == 0 && user) home = user->pw_dir;
    return home && realpath(home, real) && is_within(real, folder);
}

static void note_closed_folder(const char *folder, struct readers of_folder, struct readers *r)
{
    size_t i = 0;
    pthread_mutex_lock(&lock);
    while (i < n_closed && strcmp(closed[i].path, folder) != 0) i++;
    if (i < MOST_CLOSED) {
        n_closed += i == n_closed;
        snprintf(closed[i].path, PATH_MAX, "%s", folder);
        closed[i].readers = of_folder;
        r->closed_folders |= UINT32_C(1) << i;
    } else {
        intersect(r, of_folder);
    }
    pthread_mutex_unlock(&lock);
}

/* Notes the closed folders above a real path, which is overwritten. Unless `here` is NULL, those that do not contain
 * it restrict all outputs. */
static void note_folders_above(char *path, const char *here, struct readers *r)
{
    for (struct stat s; go_up(path) && stat(path, &s) == 0;) {
        const struct readers of_folder = readers_of(path, &s);
        if (of_folder.who == READERS_ALL) continue;
        if (here && !is_within(here, path))
            note(of_folder, r);
        else if (!contains_home(path))
            note_closed_folder(path, of_folder, r);
    }
}

void privacy_note_model(const char *path)
{
    char real[PATH_MAX];
    struct stat s;
    if (address_is(path) || !realpath(path, real) || stat(real, &s) != 0 || scratch_contains(real)) return;
    note(readers_of(real, &s), &readers);
    note_folders_above(real, NULL, &readers);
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
    const char *previous = NULL; /* a file that is no link, and whose folders are noted */
    char real[PATH_MAX], room[PATH_MAX];
    const char *here = getcwd(room, sizeof room);
    for (size_t i = 0; i < n; i++) {
        struct stat s;
        if (address_is(paths[i]) || lstat(paths[i], &s) != 0) continue;
        const bool is_link = S_ISLNK(s.st_mode);
        if ((is_link && stat(paths[i], &s) != 0) || !S_ISREG(s.st_mode)) continue;
        if ((is_link || !previous || !share_folder(previous, paths[i])) && realpath(paths[i], real)) {
            if (scratch_contains(real)) continue;
            note_folders_above(real, here, r);
        }
        note(readers_of(paths[i], &s), r);
        if (!is_link) previous = paths[i];
    }
}

/* ---- outputs ---- */

/* Finds the real path of the folder in which an open file or folder lies, even if that has no name yet. Gives the
 * root if it is unknown. */
static void find_parent(int fd, char out[PATH_MAX])
{
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    const ssize_t n = readlink(link, out, PATH_MAX - 1);
    out[n > 0 ? n : 0] = '\0';
    go_up(out);
}

/* Returns who may read a new file or folder. */
static struct readers readers_of_output(int fd, const struct readers *inputs)
{
    char folder[PATH_MAX] = "";
    pthread_mutex_lock(&lock);
    struct readers r = *inputs;
    if (r.who != READERS_ALL || r.closed_folders) find_parent(fd, folder);
    for (size_t i = 0; i < n_closed; i++)
        if (r.closed_folders >> i & 1 && !is_within(folder, closed[i].path)) intersect(&r, closed[i].readers);
    pthread_mutex_unlock(&lock);
    if (r.who != READERS_ALL && r.who != READERS_OWNER && acl_has_default(folder)) r.who = READERS_ALL;
    return r;
}

void privacy_limit_to(int fd, const struct readers *only)
{
    struct stat s;
    const struct readers r = readers_of_output(fd, only ? only : &readers);
    if (r.who == READERS_ALL || fstat(fd, &s) != 0) return;
    mode_t mode = s.st_mode & ALLPERMS & ~(mode_t)S_IRWXO;
    if (r.who != READERS_GROUP || (s.st_gid != r.group && fchown(fd, (uid_t)-1, r.group) != 0))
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

enum status privacy_write_file(const char *path, const void *data, size_t bytes, enum atomic_sync sync,
                               struct error *err)
{
    struct atomic_file f;
    TRY(atomic_file_open(path, 0666, &f, err));
    privacy_limit(f.fd);
    return atomic_file_close(&f, file_write_all(f.fd, path, data, bytes, err), sync, err);
}

/* Gives a new file as much as possible of an ACL that it cannot be given whole. A user namespace cannot write entries
 * of users and groups outside it, so the file keeps those that it has got from its folder, if the old file had them
 * too. */
static bool inherit_part(int fd, const struct acl *old, mode_t old_mode)
{
    struct acl acl;
    mode_t rights = 0;
    if (!acl_read_open(fd, &acl) || !acl_is_part_of(&acl, old, &rights)) {
        acl = *old;
        acl_keep_writable(&acl);
        if (!acl_write(fd, &acl) || !acl_is_part_of(&acl, old, &rights)) rights = 0;
    }
    return fchmod(fd, old_mode & (S_IRWXU | rights << 3 | rights)) == 0;
}

bool privacy_inherit(int fd, const char *path, const struct stat *old)
{
    struct acl acl;
    struct stat s;
    const bool has_group = (fstat(fd, &s) == 0 && s.st_gid == old->st_gid) || fchown(fd, (uid_t)-1, old->st_gid) == 0;
    const mode_t group_rights = has_group ? S_IRWXO : old->st_mode & S_IRWXO;
    if (acl_read(path, &acl)) {
        acl_limit_group(&acl, group_rights);
        return acl_write(fd, &acl) || inherit_part(fd, &acl, old->st_mode);
    }
    acl_remove(fd);
    return fchmod(fd, old->st_mode & (S_IRWXU | group_rights << 3 | S_IRWXO)) == 0;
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
    for (size_t i = 0; (readers.who != READERS_ALL || readers.closed_folders) && i < MOST_GUARDED && !is_guarded; i++)
        is_guarded = *guarded[i] && file_is_same(guarded[i], path);
    pthread_mutex_unlock(&lock);
    if (is_guarded) privacy_limit_folder(path);
}
