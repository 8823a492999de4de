#include "data/raw/parquet/parquet_sparse.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/address.h"
#include "common/base/os/file.h"
#include "common/base/os/full_io.h"

enum {
    MAGIC = 4,
    HEAD = 8,    /* the first bytes, which tell Parquet from other files */
    TRAILER = 8, /* the footer's length and the magic number */
    BLOCK = 256 << 10
};

static enum status no_room(const struct source_input *in, struct error *err)
{
    return file_error(ST_NOMEM, err, "its columns cannot be held in memory", in->path);
}

static enum status copy(struct source_input *in, int fd, struct parquet_span span, struct error *err)
{
    char *block = mem_alloc(BLOCK);
    enum status st = block ? ST_OK : mem_error(err, in->path, BLOCK);
    source_input_limit(in, span.end);
    for (size_t got = 1; st == ST_OK && got && span.begin < span.end; span.begin += got) {
        const size_t n = span.end - span.begin < BLOCK ? span.end - span.begin : BLOCK;
        st = source_input_read(in, span.begin, block, n, &got, err);
        if (st == ST_OK && full_write(fd, block, got, span.begin) < got) st = no_room(in, err);
    }
    mem_free(block);
    return st;
}

void parquet_sparse_expect(const char *path)
{
    struct source_guard state;
    if (!address_is(path) || !source_guard_of_file(path, &state)) return;
    source_expect(path, 0, HEAD);
    source_expect(path, state.bytes > SOURCE_PEEK ? state.bytes - SOURCE_PEEK : 0, SOURCE_PEEK);
}

/* Copies the object's magic number and footer into a sparse file. An impossible footer length is no error here,
 * because the Parquet decoder reports the damage. */
enum status parquet_sparse_open(struct source_input *in, struct parquet_sparse *out, struct error *err)
{
    const uint64_t size = in->guard.bytes;
    uint32_t length = 0;
    size_t got;
    out->fd = memfd_create("parquet object", MFD_CLOEXEC);
    if (out->fd < 0 || ftruncate(out->fd, (off_t)size)) return no_room(in, err);
    if (size >= TRAILER) TRY(source_input_read(in, size - TRAILER, &length, sizeof length, &got, err));
    const uint64_t tail = TRAILER + ((uint64_t)length + TRAILER <= size ? length : 0);
    out->footer = size > tail ? size - tail : 0;
    source_expect(in->path, out->footer, tail);
    TRY(copy(in, out->fd, (struct parquet_span){0, MAGIC}, err));
    return copy(in, out->fd, (struct parquet_span){out->footer, size}, err);
}

static struct parquet_span span_at(struct text spans, size_t i)
{
    struct parquet_span span;
    memcpy(&span, spans.s + i * sizeof span, sizeof span);
    return span;
}

enum status parquet_sparse_fill(struct source_input *in, const struct parquet_sparse *s, struct text spans,
                                struct error *err)
{
    const size_t n = spans.n / sizeof(struct parquet_span);
    if (s->footer > MAGIC)
        fallocate(s->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, MAGIC, (off_t)(s->footer - MAGIC));
    for (size_t i = 0; i < n; i++) {
        const struct parquet_span span = span_at(spans, i);
        if (span.begin < span.end) source_expect(in->path, span.begin, span.end - span.begin);
    }
    for (size_t i = 0; i < n; i++) TRY(copy(in, s->fd, span_at(spans, i), err));
    return ST_OK;
}
