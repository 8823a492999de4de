/* Shares the open sparse files of a checkpoint. Opening a file reads its index, or scans
 * the names of all its tables, so it is opened once for all tables, ranges and threads. */
#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>

#include "common/store/ckpt/ckpt_hold.h"
#include "common/store/ckpt/ckpt_internal.h"
#include "common/store/ckpt/indexed_file.h"

enum { MAX_OPEN_FILES = 128 }; /* beyond this many open files, idle ones are closed */

struct shared_file {
    pthread_mutex_t lock;
    struct h5 *h5;
    struct indexed_file *indexed; /* kept even while its file is closed, since it remembers what is verified */
    bool has_descriptor;          /* `indexed` has an open file descriptor */
    size_t users;
};

struct ckpt_files {
    size_t n;
    struct shared_file v[];
};

static atomic_size_t n_open; /* open files of all checkpoints, as the limit is per process */

struct ckpt_files *ckpt_files_new(size_t n)
{
    struct ckpt_files *f = mem_zeroed(1, sizeof *f + n * sizeof *f->v);
    if (!f) return NULL;
    f->n = n;
    for (size_t i = 0; i < n; i++) pthread_mutex_init(&f->v[i].lock, NULL);
    return f;
}

static void close_shared(struct shared_file *s)
{
    enum status closed = h5_close(s->h5, NULL);
    (void)closed; /* a file that was only read loses nothing */
    s->h5 = NULL;
    atomic_fetch_sub(&n_open, 1);
}

static void close_descriptors(struct shared_file *s)
{
    if (s->h5) close_shared(s);
    if (!s->has_descriptor) return;
    indexed_file_suspend(s->indexed);
    s->has_descriptor = false;
    atomic_fetch_sub(&n_open, 1);
}

void ckpt_close_idle_files(struct ckpt *c)
{
    for (; c; c = ckpt_below(c)) {
        struct ckpt_files *f = ckpt_files(c);
        for (struct shared_file *s = f->v; s < f->v + f->n; s++) {
            pthread_mutex_lock(&s->lock);
            if (!s->users) close_descriptors(s);
            pthread_mutex_unlock(&s->lock);
        }
    }
}

void ckpt_files_free(struct ckpt_files *f)
{
    if (!f) return;
    for (size_t i = 0; i < f->n; i++) {
        close_descriptors(&f->v[i]);
        indexed_file_close(f->v[i].indexed);
        pthread_mutex_destroy(&f->v[i].lock);
    }
    mem_free(f);
}

static enum status check_attributes(struct h5 *f, const char *path, size_t index, const struct manifest *m,
                                    struct error *err)
{
    TRY(ckpt_check_mark(f, path, ckpt_sparse_format(m->meta.base), err));
    TRY(ckpt_check_number(f, path, "server", index, err));
    TRY(ckpt_check_number(f, path, "n_servers", m->n_sparse, err));
    TRY(ckpt_check_number(f, path, "bucket_first", m->files[index].buckets.first, err));
    return ckpt_check_number(f, path, "bucket_end", m->files[index].buckets.end, err);
}

static enum status open_shared(struct ckpt *c, size_t file, struct shared_file *s, struct error *err)
{
    const struct manifest *m = ckpt_manifest(c);
    struct manifest_file *mf = &m->files[file];
    char path[CKPT_PATH];
    TRY(manifest_path(ckpt_path(c), mf->info.name, path, sizeof path, err));
    if (!mf->trusted) /* verifies the file first, since libhdf5 is not safe on damaged input */
        TRY(manifest_check_file(ckpt_path(c), mf, true, err));
    TRY(h5_open(path, &s->h5, err));
    atomic_fetch_add(&n_open, 1);
    if (mf->hashed) h5_trust(s->h5);
    enum status st = check_attributes(s->h5, path, file, m, err);
    if (st != ST_OK) close_shared(s);
    return st;
}

enum status ckpt_file_take(struct ckpt *c, size_t file, struct h5 **out, struct error *err)
{
    assert(file < ckpt_files(c)->n);
    struct shared_file *s = &ckpt_files(c)->v[file];
    pthread_mutex_lock(&s->lock);
    enum status st = s->h5 ? ST_OK : open_shared(c, file, s, err);
    if (st == ST_OK) {
        s->users++;
        *out = s->h5;
    }
    pthread_mutex_unlock(&s->lock);
    return st;
}

static enum status open_indexed(struct ckpt *c, size_t file, struct shared_file *s, struct error *err)
{
    const struct ckpt_file_info *info = ckpt_file(c, file);
    char path[CKPT_PATH];
    TRY(manifest_path(ckpt_path(c), info->name, path, sizeof path, err));
    TRY(s->indexed ? indexed_file_resume(s->indexed, err) : indexed_file_open(path, info->sha256, &s->indexed, err));
    s->has_descriptor = true;
    atomic_fetch_add(&n_open, 1);
    return ST_OK;
}

enum status ckpt_file_take_indexed(struct ckpt *c, size_t file, struct indexed_file **out, struct error *err)
{
    assert(file < ckpt_files(c)->n && ckpt_manifest(c)->files[file].indexed);
    struct shared_file *s = &ckpt_files(c)->v[file];
    pthread_mutex_lock(&s->lock);
    enum status st = s->has_descriptor ? ST_OK : open_indexed(c, file, s, err);
    if (st == ST_OK) {
        s->users++;
        *out = s->indexed;
    }
    pthread_mutex_unlock(&s->lock);
    return st;
}

void ckpt_file_give(struct ckpt *c, size_t file)
{
    struct shared_file *s = &ckpt_files(c)->v[file];
    pthread_mutex_lock(&s->lock);
    assert(s->users > 0);
    if (--s->users == 0 && atomic_load(&n_open) > MAX_OPEN_FILES) close_descriptors(s);
    pthread_mutex_unlock(&s->lock);
}
