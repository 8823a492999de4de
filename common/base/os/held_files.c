/* The list of the files that this process holds (held_files.h). */
#include "common/base/os/held_files.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/shared_file.h"

enum { DESCRIPTORS_PER_HELD_FILE = 8 }; /* held files take at most an eighth of the limit on open files */

struct held_file {
    struct held_file *next;
    int fd;
    dev_t device;
    ino_t inode;
    size_t n_holds;
    char path[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct held_file *first;
static atomic_size_t n_files; /* is read without the lock, since most processes hold nothing */

/* Returns the link that points to the path's entry, or the NULL at the list's end. The caller has the lock. */
static struct held_file **find(const char *path)
{
    struct held_file **link = &first;
    while (*link && strcmp((*link)->path, path) != 0) link = &(*link)->next;
    return link;
}

static struct held_file *open_entry(const char *path)
{
    struct rlimit limit;
    struct stat s;
    if (getrlimit(RLIMIT_NOFILE, &limit) || n_files >= limit.rlim_cur / DESCRIPTORS_PER_HELD_FILE) return NULL;
    const int fd = shared_file_open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) return NULL;
    struct held_file *f = fstat(fd, &s) ? NULL : mem_alloc(sizeof *f + strlen(path) + 1);
    if (!f) {
        close(fd);
        return NULL;
    }
    *f = (struct held_file){.fd = fd, .device = s.st_dev, .inode = s.st_ino};
    memcpy(f->path, path, strlen(path) + 1);
    return f;
}

static void close_entry(struct held_file *f)
{
    if (f) close(f->fd);
    mem_free(f);
}

bool held_files_add(const char *path)
{
    struct held_file *spare = open_entry(path); /* outside the lock, which shared_file_open() takes */
    pthread_mutex_lock(&lock);
    struct held_file **link = find(path);
    if (!*link && spare) {
        *link = spare;
        spare = NULL;
        n_files++;
    }
    const bool is_held = *link != NULL;
    if (is_held) (*link)->n_holds++;
    pthread_mutex_unlock(&lock);
    close_entry(spare);
    return is_held;
}

void held_files_remove(const char *path)
{
    struct held_file *unused = NULL;
    pthread_mutex_lock(&lock);
    struct held_file **link = find(path);
    if (*link && !--(*link)->n_holds) {
        unused = *link;
        *link = unused->next;
        n_files--;
    }
    pthread_mutex_unlock(&lock);
    close_entry(unused);
}

bool held_files_differ(const char *path, const struct stat *found, char alias[HELD_ALIAS_BYTES])
{
    if (!n_files) return false;
    pthread_mutex_lock(&lock);
    const struct held_file *f = *find(path);
    const bool differs = f && (!found || found->st_dev != f->device || found->st_ino != f->inode);
    if (differs) snprintf(alias, HELD_ALIAS_BYTES, "/proc/self/fd/%d", f->fd);
    pthread_mutex_unlock(&lock);
    return differs;
}

bool held_files_differ_from_open(const char *path, int fd, char alias[HELD_ALIAS_BYTES])
{
    struct stat s;
    return n_files && held_files_differ(path, fd >= 0 && !fstat(fd, &s) ? &s : NULL, alias);
}
