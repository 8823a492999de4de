/* An external merge sort of fixed-size records. */
#include "data/raw/join/records.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/array.h"
#include "common/base/mem.h"
#include "common/base/os/scratch.h"
#include "common/base/smaller.h"

enum { FIRST_RECORDS = 4096 };

/* The unread records of a run: [at, end) in its part of the buffer, and then [next,
 * last) in the file. */
struct sorted_run {
    char *part, *at, *end;
    size_t next, last;
};

struct records {
    struct records_spec spec;
    int fd; /* -1: all are in the buffer */
    size_t n;
    char *buffer; /* [capacity]; holds records [first, first + buffered) */
    size_t first, buffered, capacity, limit;
    struct sorted_run *runs; /* [n_runs] a min-heap by the next record */
    size_t n_runs, part_records;
};

enum status records_create(const struct records_spec *spec, struct records **out,
                           struct error *err)
{
    assert(spec->size > 0);
    struct records *r = mem_alloc(sizeof *r);
    if (!r) return mem_error(err, "records", sizeof *r);
    size_t limit = spec->memory / spec->size;
    *r = (struct records){.spec = *spec, .fd = -1, .limit = limit ? limit : 1};
    *out = r;
    return ST_OK;
}

void records_destroy(struct records *r)
{
    if (!r) return;
    if (r->fd >= 0) close(r->fd);
    mem_free(r->buffer);
    mem_free(r->runs);
    mem_free(r);
}

size_t records_count(const struct records *r)
{
    return r->n;
}

bool records_in_memory(const struct records *r)
{
    return r->fd < 0;
}

/* ---- the file ---- */

static enum status write_buffer(struct records *r, struct error *err)
{
    size_t size = r->spec.size;
    if (r->fd < 0) TRY(scratch_open(r->spec.dir, &r->fd, err));
    for (size_t done = 0; done < r->buffered * size;) {
        ssize_t n = pwrite(r->fd, r->buffer + done, r->buffered * size - done,
                           (off_t)(r->first * size + done));
        if (n < 0 && errno == EINTR) continue;
        if (n < 0)
            return error_set(err, ST_IO, "%s: cannot write a temporary file: %s",
                             r->spec.dir, strerror(errno));
        done += (size_t)n;
    }
    r->first += r->buffered;
    r->buffered = 0;
    return ST_OK;
}

enum status records_read(const struct records *r, size_t first, size_t n, void *out,
                         struct error *err)
{
    assert(first + n <= r->n);
    size_t size = r->spec.size;
    if (r->fd < 0) {
        memcpy(out, r->buffer + first * size, n * size);
        return ST_OK;
    }
    for (size_t done = 0; done < n * size;) {
        ssize_t got = pread(r->fd, (char *)out + done, n * size - done,
                            (off_t)(first * size + done));
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0)
            return error_set(err, ST_IO, "%s: cannot read a temporary file: %s",
                             r->spec.dir,
                             got ? strerror(errno) : "unexpected end of file");
        done += (size_t)got;
    }
    return ST_OK;
}

/* ---- writing ---- */

static enum status grow(struct records *r, size_t capacity, struct error *err)
{
    if (!array_resize(&r->buffer, capacity, r->spec.size))
        return mem_error(err, "records", capacity * r->spec.size);
    r->capacity = capacity;
    return ST_OK;
}

static void sort_buffer(struct records *r)
{
    if (r->spec.compare && r->buffered)
        qsort(r->buffer, r->buffered, r->spec.size, r->spec.compare);
}

enum status records_add(struct records *r, const void *record, struct error *err)
{
    if (r->buffered == r->limit) {
        sort_buffer(r);
        TRY(write_buffer(r, err));
    }
    if (r->buffered == r->capacity)
        TRY(grow(r, smaller(2 * r->capacity + FIRST_RECORDS, r->limit), err));
    memcpy(r->buffer + r->buffered++ * r->spec.size, record, r->spec.size);
    r->n++;
    return ST_OK;
}

enum status records_change(struct records *r, uint64_t at, const void *bytes, size_t n,
                           struct error *err)
{
    assert(!r->spec.compare && at % r->spec.size + n <= r->spec.size);
    size_t i = at / r->spec.size;
    if (i < r->first || i >= r->first + r->buffered) {
        TRY(write_buffer(r, err));
        r->first = i;
        r->buffered = smaller(r->capacity, r->n - i);
        TRY(records_read(r, i, r->buffered, r->buffer, err));
    }
    memcpy(r->buffer + (at - r->first * r->spec.size), bytes, n);
    return ST_OK;
}

/* ---- merging ---- */

static enum status refill(const struct records *r, struct sorted_run *run,
                          struct error *err)
{
    size_t n = smaller(r->part_records, run->last - run->next);
    if (r->fd >= 0) TRY(records_read(r, run->next, n, run->part, err));
    run->next += n;
    run->at = run->part;
    run->end = run->part + n * r->spec.size;
    return ST_OK;
}

static void sift_down(struct records *r, size_t i)
{
    struct sorted_run *v = r->runs;
    for (size_t child = 2 * i + 1; child < r->n_runs; i = child, child = 2 * i + 1) {
        if (child + 1 < r->n_runs && r->spec.compare(v[child + 1].at, v[child].at) < 0)
            child++;
        if (r->spec.compare(v[i].at, v[child].at) <= 0) return;
        struct sorted_run parent = v[i];
        v[i] = v[child];
        v[child] = parent;
    }
}

static enum status begin_merge(struct records *r, struct error *err)
{
    r->n_runs = (r->n - 1) / r->limit + 1;
    if (r->capacity < r->n_runs) TRY(grow(r, r->n_runs, err));
    r->part_records = r->capacity / r->n_runs;
    r->runs = mem_array(r->n_runs, sizeof *r->runs);
    if (!r->runs) return mem_error(err, "records", r->n_runs * sizeof *r->runs);
    for (size_t i = r->n_runs; i-- > 0;) {
        r->runs[i] =
            (struct sorted_run){.part = r->buffer + i * r->part_records * r->spec.size,
                                .next = i * r->limit,
                                .last = smaller((i + 1) * r->limit, r->n)};
        TRY(refill(r, &r->runs[i], err));
        sift_down(r, i);
    }
    return ST_OK;
}

enum status records_finish(struct records *r, struct error *err)
{
    sort_buffer(r);
    if (r->fd >= 0) TRY(write_buffer(r, err));
    return r->spec.compare && r->n ? begin_merge(r, err) : ST_OK;
}

enum status records_next(struct records *r, void *out, struct error *err)
{
    assert(r->spec.compare && r->n_runs > 0);
    struct sorted_run *top = r->runs;
    memcpy(out, top->at, r->spec.size);
    top->at += r->spec.size;
    if (top->at == top->end) TRY(refill(r, top, err));
    if (top->at == top->end) *top = r->runs[--r->n_runs];
    sift_down(r, 0);
    return ST_OK;
}
