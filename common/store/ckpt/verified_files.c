/* A ring buffer of verified files (verified_files.h). */
#include "common/store/ckpt/verified_files.h"
#include "common/store/sha256.h"

#include <pthread.h>
#include <string.h>
#include <time.h>

#include "common/base/clock.h"

enum {
    CAPACITY = 1024, /* files remembered; then the oldest entry is overwritten */
    MIN_AGE_S = 2    /* a younger file is not remembered: it could change and keep its timestamp */
};

struct verified_file {
    dev_t device;
    ino_t inode;
    off_t bytes;
    struct timespec changed, modified;
    char sha256[SHA256_HEX];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct verified_file all[CAPACITY];
static size_t n_added;

static bool same_time(const struct timespec *a, const struct timespec *b)
{
    return a->tv_sec == b->tv_sec && a->tv_nsec == b->tv_nsec;
}

static bool is_file(const struct verified_file *k, const struct stat *f)
{
    return k->inode == f->st_ino && k->device == f->st_dev && k->bytes == f->st_size &&
           same_time(&k->changed, &f->st_ctim) && same_time(&k->modified, &f->st_mtim);
}

bool verified_files_has(const struct stat *file, const char sha256[SHA256_HEX])
{
    bool found = false;
    pthread_mutex_lock(&lock);
    for (size_t i = 0; i < CAPACITY && i < n_added && !found; i++)
        found = is_file(&all[i], file) && !strcmp(all[i].sha256, sha256);
    pthread_mutex_unlock(&lock);
    return found;
}

void verified_files_add(const struct stat *file, const char sha256[SHA256_HEX])
{
    if ((time_t)clock_unix_seconds() - file->st_ctim.tv_sec <= MIN_AGE_S) return;
    pthread_mutex_lock(&lock);
    struct verified_file *k = &all[n_added++ % CAPACITY];
    *k = (struct verified_file){.device = file->st_dev,
                                .inode = file->st_ino,
                                .bytes = file->st_size,
                                .changed = file->st_ctim,
                                .modified = file->st_mtim};
    memcpy(k->sha256, sha256, SHA256_HEX);
    pthread_mutex_unlock(&lock);
}
