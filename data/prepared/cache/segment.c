/* Writes and reads the files of segments. */
#include "data/prepared/cache/segment.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/os/file.h"
#include "common/base/os/full_io.h"
#include "common/base/os/shared_file.h"

struct footer {
    uint64_t n_pages, tail_bytes; /* the tail is the index of pages and the parse report */
    uint64_t checksum;            /* of the index and the report, seeded with n_pages */
};

/* ---- writing ---- */

enum status segment_writer_open(const char *folder, struct segment_writer *out, struct error *err)
{
    char path[PATH_MAX];
    *out = (struct segment_writer){0};
    if (!folder) return ST_OK;
    /* The file begins under a temporary name, because its final one depends on the raw bytes, which are not read
     * yet. */
    snprintf(path, sizeof path, "%s/new" SEGMENT_SUFFIX, folder);
    TRY(atomic_file_open(path, 0666, &out->file, err));
    out->has_file = true;
    return ST_OK;
}

static enum status put(struct segment_writer *w, const void *bytes, size_t n, struct error *err)
{
    w->size += n;
    if (w->has_file) return file_write_all(w->file.fd, w->file.temp, bytes, n, err);
    buffer_add(&w->bytes, bytes, n);
    return packed_status(&w->bytes, "rows in memory", err);
}

static void add_entry(struct segment_writer *w, uint64_t checksum)
{
    const struct page_entry entry = {w->size, checksum, w->rows, w->skipped};
    pack(&w->index, &entry, sizeof entry);
}

enum status segment_writer_add(struct segment_writer *w, const struct page *p, struct error *err)
{
    struct text bytes = p->bytes;
    if (w->has_file && shared_vectors_apply(p->layout)) {
        TRY(shared_vectors_take_out(&w->vectors, p, w->size, err));
        bytes = (struct text){w->vectors.page.text, w->vectors.page.n};
    }
    add_entry(w, hash_bytes(bytes.s, bytes.n, 0));
    w->rows += p->n_rows;
    w->skipped += p->n_skipped;
    return put(w, bytes.s, bytes.n, err);
}

enum status segment_writer_finish(struct segment_writer *w, const struct buffer *report, const char *path,
                                  struct error *err)
{
    struct footer footer = {.n_pages = segment_writer_n_pages(w)};
    struct buffer *tail = &w->index;
    add_entry(w, 0);
    pack(tail, report->text, report->n);
    TRY(packed_status(tail, "the index of a segment", err));
    footer.tail_bytes = tail->n;
    footer.checksum = hash_bytes(tail->text, tail->n, footer.n_pages);
    TRY(put(w, tail->text, tail->n, err));
    TRY(put(w, &footer, sizeof footer, err));
    if (!w->has_file) return ST_OK;
    w->has_file = false;
    snprintf(w->file.path, sizeof w->file.path, "%s", path);
    /* Readers verify every page, so the parser need not wait for the disk. */
    return atomic_file_close(&w->file, ST_OK, ATOMIC_SYNC_NONE, err);
}

size_t segment_writer_n_pages(const struct segment_writer *w)
{
    return w->index.n / sizeof(struct page_entry);
}

/* Where page i begins, or would begin. */
static struct page_entry entry_of(const struct segment_writer *w, size_t i)
{
    struct page_entry e = {w->size, 0, w->rows, w->skipped};
    assert(!w->has_file && i <= segment_writer_n_pages(w));
    if (i < segment_writer_n_pages(w)) memcpy(&e, w->index.text + i * sizeof e, sizeof e);
    return e;
}

struct text segment_writer_page(const struct segment_writer *w, size_t i)
{
    uint64_t begin = entry_of(w, i).offset, end = entry_of(w, i + 1).offset;
    return (struct text){w->bytes.text + begin, end - begin};
}

void segment_writer_truncate(struct segment_writer *w, size_t n)
{
    const struct page_entry e = entry_of(w, n);
    w->bytes.n = w->size = e.offset;
    w->rows = e.first_row;
    w->skipped = e.first_skipped;
    w->index.n = n * sizeof e;
}

void segment_writer_close(struct segment_writer *w)
{
    if (w->has_file) atomic_file_discard(&w->file);
    buffer_close(&w->bytes);
    buffer_close(&w->index);
    shared_vectors_close(&w->vectors);
}

/* ---- reading ---- */

static enum status unusable(const struct segment_reader *r, const char *why, struct error *err)
{
    error_set(err, ST_NOINPUT, "%s: the prepared data %s", r->path, why);
    return error_hint(err, ST_NOINPUT, "run the command again to rebuild it");
}

static enum status damaged(const struct segment_reader *r, struct error *err)
{
    if (r->has_file) unlink(r->path);
    return unusable(r, "is damaged", err);
}

/* Gives bytes [offset, offset + n), in `space` if they come from a file. */
static enum status get(struct segment_reader *r, uint64_t offset, uint64_t n, struct buffer *space, struct text *out,
                       struct error *err)
{
    if (offset > r->size || n > r->size - offset || offset % 8) return damaged(r, err);
    if (!r->has_file) {
        *out = (struct text){r->memory.s + offset, n};
        return ST_OK;
    }
    buffer_clear(space);
    char *to = buffer_extend(space, n);
    if (!to) return mem_error(err, r->path, n);
    ssize_t got = full_read(r->fd, to, n, offset);
    if (got < 0) return file_error(ST_IO, err, "cannot read", r->path);
    if ((size_t)got < n) return damaged(r, err);
    *out = (struct text){to, n};
    return ST_OK;
}

static enum status open_file(struct segment_reader *r, struct error *err)
{
    struct stat info;
    r->fd = shared_file_open(r->path, O_RDONLY | O_CLOEXEC);
    if (r->fd < 0 && errno == ENOENT) return unusable(r, "has been deleted", err);
    r->has_file = r->fd >= 0;
    if (r->fd < 0 || fstat(r->fd, &info)) return file_error(ST_IO, err, "cannot open", r->path);
    r->size = (uint64_t)info.st_size;
    return ST_OK;
}

enum status segment_reader_open(struct segment_reader *r, const char *path, struct text memory, struct error *err)
{
    struct footer f;
    struct text bytes = {0};
    if (r->has_file) close(r->fd);
    r->has_file = false;
    r->memory = memory;
    r->size = memory.n;
    snprintf(r->path, sizeof r->path, "%s", path ? path : "memory");
    if (path) TRY(open_file(r, err));
    uint64_t end = r->size - sizeof f;
    TRY(get(r, end, sizeof f, &r->tail, &bytes, err));
    assert(bytes.s && bytes.n == sizeof f);
    memcpy(&f, bytes.s, sizeof f);
    TRY(get(r, end - f.tail_bytes, f.tail_bytes, &r->tail, &bytes, err));
    if (f.checksum != hash_bytes(bytes.s, bytes.n, f.n_pages)) return damaged(r, err);
    struct unpacker u = {bytes.s, bytes.n, f.n_pages == UINT64_MAX};
    r->n_pages = f.n_pages;
    r->index = unpack(&u, f.n_pages + 1, sizeof *r->index);
    r->report = (struct text){u.at, u.left};
    return u.bad ? damaged(r, err) : ST_OK;
}

enum status segment_reader_page(struct segment_reader *r, size_t i, struct page *p, struct error *err)
{
    const struct page_entry *e = &r->index[i];
    struct text bytes = {0};
    TRY(get(r, e->offset, e[1].offset - e->offset, &r->page, &bytes, err));
    if (e->checksum != hash_bytes(bytes.s, bytes.n, 0)) return damaged(r, err);
    if (r->has_file && shared_vectors_apply(p->layout)) {
        enum status st = shared_vectors_put_back(&r->vectors, p->layout, bytes, r->fd, err);
        if (st != ST_OK) return st == ST_DATA ? damaged(r, err) : st;
        bytes = (struct text){r->vectors.page.text, r->vectors.page.n};
    }
    if (!page_view(p, bytes)) return damaged(r, err);
    /* The index has an entry after the last page, so e[1] says where this one ends. */
    bool fits_index =
        p->n_rows == e[1].first_row - e->first_row && p->n_skipped == e[1].first_skipped - e->first_skipped;
    return fits_index ? ST_OK : damaged(r, err);
}

void segment_reader_close(struct segment_reader *r)
{
    if (r->has_file) close(r->fd);
    r->has_file = false;
    buffer_close(&r->tail);
    buffer_close(&r->page);
    shared_vectors_close(&r->vectors);
}
