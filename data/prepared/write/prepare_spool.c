#include "data/prepared/write/prepare_spool.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/base/os/scratch.h"
#include "common/base/os/file.h"

enum { AT_ONCE = 256, ALIGN = 8 }; /* parts of one system call */

/* Records fill one file after another, so that space is freed while they are read. A file
 * takes FIRST_BYTES and a part of all before it, which keeps their number small. */
enum { FIRST_BYTES = 16 << 20, GROWTH = 8, MOST_FILES = 128 };

struct spool_file {
    int fd;
    uint64_t bytes;
    _Atomic size_t unread; /* records; the file is closed with the last one */
};

/* uint64_t n, then n lengths, then the parts, each filled up to ALIGN bytes. */
struct spool_place {
    struct spool_file *file;
    uint64_t offset, bytes;
};

struct spool {
    const char *dir;
    pthread_mutex_t lock;       /* of all below */
    struct spool_place *places; /* [n] */
    size_t n, max;
    struct spool_file files[MOST_FILES];
    size_t n_files;
    uint64_t bytes;
};

static enum status add_file(struct spool *s, struct error *err)
{
    TRY(scratch_open(s->dir, &s->files[s->n_files].fd, err));
    s->n_files++;
    return ST_OK;
}

static void close_file(struct spool_file *f)
{
    if (f->fd >= 0) close(f->fd);
    f->fd = -1;
}

enum status spool_create(const char *dir, struct spool **out, struct error *err)
{
    struct spool *s = mem_zeroed(1, sizeof *s);
    if (!s) return mem_error(err, "temporary file", sizeof *s);
    s->dir = dir;
    pthread_mutex_init(&s->lock, NULL);
    enum status st = add_file(s, err);
    if (st == ST_OK)
        *out = s;
    else
        spool_destroy(s);
    return st;
}

void spool_destroy(struct spool *s)
{
    if (!s) return;
    for (size_t i = 0; i < s->n_files; i++) close_file(&s->files[i]);
    pthread_mutex_destroy(&s->lock);
    mem_free(s->places);
    mem_free(s);
}

/* ---- writing ---- */

static enum status cannot_write(const struct spool *s, struct error *err)
{
    int why = errno;
    error_set(err, ST_IO, "%s: cannot write a temporary file of prepared rows: %s",
              s->dir, strerror(why));
    return file_hint(err, ST_IO, why);
}

/* All bytes of v, which is changed; at moves on. */
static enum status write_all(const struct spool *s, struct iovec *v, size_t n,
                             struct spool_place *at, struct error *err)
{
    while (n) {
        ssize_t done = pwritev(at->file->fd, v, (int)n, (off_t)at->offset);
        if (done < 0 && errno == EINTR) continue;
        if (done < 0) return cannot_write(s, err);
        at->offset += (uint64_t)done;
        size_t left = (size_t)done;
        for (; n && left >= v->iov_len; v++, n--) left -= v->iov_len;
        if (!n) break;
        v->iov_base = (char *)v->iov_base + left;
        v->iov_len -= left;
    }
    return ST_OK;
}

static size_t padded(size_t n)
{
    return (n + ALIGN - 1) / ALIGN * ALIGN;
}

/* With the lock held. */
static enum status take_place(struct spool *s, uint64_t index, uint64_t bytes,
                              struct spool_place *out, struct error *err)
{
    TRY(ARRAY_NEED(s->places, s->max, (size_t)index + 1, "temporary file", err));
    bool full = s->files[s->n_files - 1].bytes >= FIRST_BYTES + s->bytes / GROWTH;
    if (full && s->n_files < MOST_FILES) TRY(add_file(s, err));
    struct spool_file *f = &s->files[s->n_files - 1];
    *out = s->places[index] = (struct spool_place){f, f->bytes, bytes};
    f->unread++;
    f->bytes += bytes;
    s->bytes += bytes;
    if (index >= s->n) s->n = (size_t)index + 1;
    return ST_OK;
}

enum status spool_write(struct spool *s, uint64_t index, const struct iovec *parts,
                        size_t n, struct error *err)
{
    static char nothing[ALIGN];
    uint64_t bytes = (n + 1) * sizeof(uint64_t);
    uint64_t *head = mem_array(n + 1, sizeof *head);
    if (!head) return mem_error(err, "temporary file", bytes);
    head[0] = n;
    for (size_t i = 0; i < n; i++) {
        head[i + 1] = parts[i].iov_len;
        bytes += padded(parts[i].iov_len);
    }
    struct spool_place at = {0};
    pthread_mutex_lock(&s->lock);
    enum status st = take_place(s, index, bytes, &at, err);
    pthread_mutex_unlock(&s->lock);
    struct iovec some[2 * AT_ONCE + 1];
    size_t m = 0;
    some[m++] = (struct iovec){head, (n + 1) * sizeof *head};
    for (size_t i = 0; i < n && st == ST_OK; i++) {
        size_t length = parts[i].iov_len;
        if (length) some[m++] = parts[i];
        if (padded(length) > length)
            some[m++] = (struct iovec){nothing, padded(length) - length};
        if (m + 2 <= sizeof some / sizeof *some) continue;
        st = write_all(s, some, m, &at, err);
        m = 0;
    }
    if (st == ST_OK) st = write_all(s, some, m, &at, err);
    mem_free(head);
    return st;
}

uint64_t spool_records(const struct spool *s)
{
    return s->n;
}

/* ---- reading ---- */

static enum status read_all(const struct spool *s, const struct spool_place *p, char *to,
                            struct error *err)
{
    uint64_t n = p->bytes, offset = p->offset;
    while (n) {
        ssize_t got = pread(p->file->fd, to, n, (off_t)offset);
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0)
            return error_set(err, ST_IO,
                             "%s: cannot read a temporary file of prepared rows: %s",
                             s->dir, got ? strerror(errno) : "unexpected end of file");
        to += got;
        n -= (size_t)got;
        offset += (uint64_t)got;
    }
    return ST_OK;
}

enum status spool_read(struct spool *s, uint64_t index, struct spool_record *to,
                       struct error *err)
{
    const struct spool_place *p = &s->places[index];
    TRY(ARRAY_NEED(to->bytes, to->max, p->bytes, "temporary file", err));
    TRY(read_all(s, p, to->bytes, err));
    if (--p->file->unread == 0) close_file(p->file);
    const uint64_t *head = (const uint64_t *)(const void *)to->bytes;
    to->n = head[0];
    TRY(ARRAY_NEED(to->parts, to->max_parts, to->n, "temporary file", err));
    char *at = to->bytes + (to->n + 1) * sizeof *head;
    for (size_t i = 0; i < to->n; i++) {
        to->parts[i] = (struct iovec){at, head[i + 1]};
        at += padded(head[i + 1]);
    }
    return ST_OK;
}

void spool_record_close(struct spool_record *r)
{
    mem_free(r->bytes);
    mem_free(r->parts);
    *r = (struct spool_record){0};
}
