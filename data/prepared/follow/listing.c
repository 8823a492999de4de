/* Walks the tree below each pattern's fixed part, and has inotify watch every folder that
 * it meets. */
#include "data/prepared/follow/listing.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <linux/magic.h>
#include <math.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "common/base/containers/sets.h"
#include "common/base/hash.h"
#include "common/base/log.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

struct listing {
    const struct list_cfg *patterns, *done_files;
    int changes, interrupt; /* inotify, which may be -1; eventfd */
    struct key_set renamed; /* hashes of folder and name, since the last walk */
    struct key_set warned;  /* hashes of the folders that cannot be read */
    bool has_done_files;
};

/* One walk below one pattern. */
struct walk {
    struct listing *l;
    const char *glob; /* NULL: all files match */
    listing_visit *visit;
    void *arg;
    char path[PATH_MAX];
};

/* A folder that the walk is in. */
struct folder {
    const struct folder *outer;
    struct stat info;
    size_t length; /* of its path, with the slash */
    int watch;
    struct listed_file files; /* what they have in common */
};

enum status listing_open(const struct list_cfg *patterns,
                         const struct list_cfg *done_files, struct listing **out,
                         struct error *err)
{
    struct listing *l = mem_zeroed(1, sizeof *l);
    if (!l) return mem_error(err, "the followed folder", sizeof *l);
    *l = (struct listing){.patterns = patterns,
                          .done_files = done_files,
                          .changes = inotify_init1(IN_NONBLOCK | IN_CLOEXEC),
                          .interrupt = eventfd(0, EFD_CLOEXEC)};
    if (l->interrupt >= 0) {
        *out = l;
        return ST_OK;
    }
    file_error(ST_IO, err, "cannot watch", patterns->v[0]);
    listing_close(l);
    return ST_IO;
}

void listing_close(struct listing *l)
{
    if (!l) return;
    if (l->changes >= 0) close(l->changes);
    if (l->interrupt >= 0) close(l->interrupt);
    key_set_close(&l->renamed);
    key_set_close(&l->warned);
    mem_free(l);
}

/* ---- changes ---- */

static uint64_t name_hash(int watch, const char *name)
{
    return hash_bytes(name, strlen(name), (uint64_t)watch);
}

static void read_changes(struct listing *l)
{
    _Alignas(struct inotify_event) char events[16 << 10];
    for (ssize_t n; l->changes >= 0 && (n = read(l->changes, events, sizeof events)) > 0;)
        for (const char *at = events; at < events + n;) {
            const struct inotify_event *e = (const void *)at;
            /* A rename that is not noted only delays its file. */
            if (e->mask & IN_MOVED_TO && e->len)
                key_set_add(&l->renamed, name_hash(e->wd, e->name));
            at += sizeof *e + e->len;
        }
}

bool listing_sleep(struct listing *l, double seconds)
{
    struct pollfd fds[] = {{l->changes, POLLIN, 0}, {l->interrupt, POLLIN, 0}};
    poll(fds, COUNT(fds), (int)ceil(1000 * fmax(seconds, 0)));
    if (fds[0].revents) read_changes(l);
    return fds[0].revents != 0;
}

void listing_interrupt(struct listing *l)
{
    eventfd_write(l->interrupt, 1);
}

bool listing_has_done_files(const struct listing *l)
{
    return l->has_done_files;
}

/* ---- names ---- */

static bool is_left_out(const struct listing *l, const char *name)
{
    static const char *const endings[] = {
        ".tmp",       ".temp", ".part", ".partial",  ".crc", ".inprogress",
        "._COPYING_", "+tmp",  ".done", ".filepart", "~"};
    size_t n = strlen(name);
    if (name[0] == '.' || (name[0] == '_' && !strchr(name, '='))) return true;
    for (size_t i = 0; i < COUNT(endings); i++)
        if (n >= strlen(endings[i]) && !strcmp(name + n - strlen(endings[i]), endings[i]))
            return true;
    for (size_t i = 0; i < l->done_files->n; i++)
        if (!strcmp(name, l->done_files->v[i])) return true;
    return false;
}

static bool matches(const struct walk *w)
{
    return !w->glob || !fnmatch(w->glob, w->path, FNM_PATHNAME | FNM_LEADING_DIR);
}

/* Whether the glob can match anything in the folder at w->path. */
static bool may_match_inside(const struct walk *w)
{
    char start[PATH_MAX];
    if (matches(w)) return true;
    const char *end = strchr(w->glob, '/');
    for (const char *p = strchr(w->path, '/'); p && end; p = strchr(p + 1, '/'))
        end = strchr(end + 1, '/');
    if (!end) return false;
    snprintf(start, sizeof start, "%.*s", (int)(end - w->glob), w->glob);
    return !fnmatch(start, w->path, FNM_PATHNAME);
}

/* ---- walking ---- */

static bool is_local(int fd)
{
    static const uint32_t local[] = {EXT4_SUPER_MAGIC,  XFS_SUPER_MAGIC,
                                     BTRFS_SUPER_MAGIC, TMPFS_MAGIC,
                                     F2FS_SUPER_MAGIC,  OVERLAYFS_SUPER_MAGIC};
    struct statfs info;
    if (fstatfs(fd, &info)) return false;
    for (size_t i = 0; i < COUNT(local); i++)
        if ((uint32_t)info.f_type == local[i]) return true;
    return false;
}

/* The done file is looked up before the folder is listed, so the list has all its files. */
static void find_done_file(struct listing *l, int fd, struct folder *f)
{
    struct stat info;
    for (size_t i = 0; i < l->done_files->n; i++) {
        if (fstatat(fd, l->done_files->v[i], &info, 0)) continue;
        f->files.done_length = f->length ? f->length : 1;
        f->files.done_ns =
            info.st_mtim.tv_sec * INT64_C(1000000000) + info.st_mtim.tv_nsec;
        f->files.done_in_root = !f->outer;
        l->has_done_files = true;
    }
}

static enum status check_no_table(const char *path, const char *name, struct error *err)
{
    if (strcmp(name, "_delta_log") != 0 && strcmp(name, ".hoodie") != 0) return ST_OK;
    error_set(err, ST_USAGE,
              "%s: a Delta Lake or Hudi table cannot be followed, because it rewrites "
              "rows into new files",
              path);
    return error_hint(err, ST_USAGE, "write its new rows to a folder of plain files");
}

static void warn_unreadable(struct listing *l, const char *path)
{
    size_t known = l->warned.n;
    const char *why = strerror(errno);
    if (key_set_add(&l->warned, name_hash(0, path)) == known)
        log_line(LOG_WARN, "follow", "%s: %s; the job waits for this folder", path, why);
}

static enum status walk_folder(struct walk *w, const struct folder *outer,
                               struct error *err);

static enum status walk_entry(struct walk *w, const struct folder *f,
                              const struct dirent *e, struct error *err)
{
    struct stat info;
    size_t space = sizeof w->path - f->length - 1; /* a slash may follow */
    if ((size_t)snprintf(w->path + f->length, space, "%s", e->d_name) >= space)
        return ST_OK;
    TRY(check_no_table(w->path, e->d_name, err));
    if (is_left_out(w->l, e->d_name)) return ST_OK;
    unsigned type = e->d_type;
    if (type == DT_UNKNOWN || type == DT_LNK)
        type = stat(w->path, &info) ? DT_UNKNOWN : IFTODT(info.st_mode);
    if (type == DT_DIR) return may_match_inside(w) ? walk_folder(w, f, err) : ST_OK;
    if (type != DT_REG || !matches(w)) return ST_OK;
    struct listed_file file = f->files;
    file.renamed =
        key_set_find(&w->l->renamed, name_hash(f->watch, e->d_name)) != SET_NONE;
    return w->visit(w->arg, &file, err);
}

/* Links must not lead round for ever. */
static bool is_inside_itself(const struct folder *f)
{
    for (const struct folder *o = f->outer; o; o = o->outer)
        if (o->info.st_dev == f->info.st_dev && o->info.st_ino == f->info.st_ino)
            return true;
    return false;
}

static enum status walk_folder(struct walk *w, const struct folder *outer,
                               struct error *err)
{
    struct folder f = {.outer = outer, .length = strlen(w->path)};
    const char *path = f.length ? w->path : ".";
    DIR *dir = opendir(path);
    if (!dir && (!outer || errno != ENOENT)) warn_unreadable(w->l, path);
    if (!dir) return ST_OK;
    f.watch = inotify_add_watch(w->l->changes, path,
                                IN_CREATE | IN_CLOSE_WRITE | IN_MOVED_TO | IN_ATTRIB);
    if (f.length && w->path[f.length - 1] != '/') w->path[f.length++] = '/';
    f.files = outer
                  ? outer->files
                  : (struct listed_file){.path = w->path, .local = is_local(dirfd(dir))};
    f.files.in_root = !outer;
    find_done_file(w->l, dirfd(dir), &f);
    enum status st = ST_OK;
    if (!fstat(dirfd(dir), &f.info) && !is_inside_itself(&f))
        for (const struct dirent *e; st == ST_OK && (e = readdir(dir));)
            st = walk_entry(w, &f, e, err);
    closedir(dir);
    return st;
}

/* Starts in the pattern itself if that is a folder, and else in its fixed part. */
static enum status walk_pattern(struct walk *w, const char *pattern, struct error *err)
{
    char glob[PATH_MAX];
    size_t n = strlen(pattern), fixed = strcspn(pattern, "*?[");
    bool is_folder = file_is_dir(pattern) || (fixed == n && !file_exists(pattern));
    while (!is_folder && fixed && pattern[fixed - 1] != '/') fixed--;
    while (n > 1 && pattern[n - 1] == '/') n--;
    snprintf(glob, sizeof glob, "%.*s", (int)n, pattern);
    snprintf(w->path, sizeof w->path - 1, "%.*s", (int)(is_folder ? n : fixed), pattern);
    w->glob = is_folder ? NULL : glob;
    enum status st = walk_folder(w, NULL, err);
    w->glob = NULL;
    return st;
}

enum status listing_walk(struct listing *l, listing_visit *visit, void *arg,
                         struct error *err)
{
    struct walk w = {.l = l, .visit = visit, .arg = arg};
    read_changes(l);
    for (size_t i = 0; i < l->patterns->n; i++)
        TRY(walk_pattern(&w, l->patterns->v[i], err));
    key_set_clear(&l->renamed);
    return ST_OK;
}
