#include "common/base/os/file_sum.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "common/base/os/full_io.h"
#include "common/base/parallel.h"
#include "common/base/phase.h"
#include "common/base/smaller.h"

/* Each thread checksums RANGE_BYTES of the file at a time. It reads them in order, so that the kernel reads ahead,
 * and in blocks of READ_BYTES, which stay in the processor's cache. */
enum { READ_BYTES = 16 * FILE_SUM_PIECE, RANGE_BYTES = 32 * READ_BYTES };

/* Sums the hashes of the pieces of FILE_SUM_PIECE bytes in `data`. `offset` is its position in the file, at the
 * start of a piece. Only the last piece of a file may be short. */
static uint64_t sum_pieces(uint64_t offset, const char *data, size_t bytes)
{
    uint64_t sum = 0;
    for (size_t at = 0; at < bytes; at += FILE_SUM_PIECE)
        sum += hash_pair(offset + at, hash_bytes(data + at, smaller(bytes - at, FILE_SUM_PIECE), 0));
    return sum;
}

void file_sum_add(struct file_sum *s, const void *data, size_t bytes)
{
    for (const char *from = data; bytes;) {
        const size_t held = s->bytes % FILE_SUM_PIECE;
        const size_t n = smaller(bytes, FILE_SUM_PIECE - held);
        if (n < FILE_SUM_PIECE) memcpy(s->piece + held, from, n);
        if (held + n == FILE_SUM_PIECE)
            s->of_whole_pieces += sum_pieces(s->bytes - held, held ? s->piece : from, FILE_SUM_PIECE);
        s->bytes += n;
        from += n;
        bytes -= n;
    }
}

uint64_t file_sum_value(const struct file_sum *s)
{
    const size_t held = s->bytes % FILE_SUM_PIECE;
    return s->of_whole_pieces + sum_pieces(s->bytes - held, s->piece, held);
}

struct reading {
    int fd;
    const char *name;
    uint64_t bytes;
    _Atomic uint64_t sum;
    struct phase phase; /* the progress, which thread 0 shows */
};

static enum status read_range(void *reading, size_t thread, size_t i, struct error *err)
{
    struct reading *r = reading;
    const uint64_t first = (uint64_t)i * RANGE_BYTES;
    const uint64_t end = smaller(first + RANGE_BYTES, r->bytes);
    char *buffer = mem_alloc(READ_BYTES);
    if (!buffer) return mem_error(err, r->name, READ_BYTES);
    enum status st = ST_OK;
    for (uint64_t at = first; st == ST_OK && at < end; at += READ_BYTES) {
        const size_t n = smaller(end - at, READ_BYTES);
        errno = ENODATA;
        if (full_read(r->fd, buffer, n, at) == (ssize_t)n)
            atomic_fetch_add(&r->sum, sum_pieces(at, buffer, n));
        else
            st = file_error(ST_IO, err, "cannot read it", r->name);
    }
    mem_free(buffer);
    if (!thread) phase_tell(&r->phase, end);
    return st;
}

enum status file_sum_read(int fd, const char *name, uint64_t *out, struct error *err)
{
    struct stat file;
    if (fstat(fd, &file)) return file_error(ST_IO, err, "cannot read it", name);
    struct reading r = {.fd = fd, .name = name, .bytes = (uint64_t)file.st_size};
    r.phase = phase_begin("ckpt", "computing the checksum of a large file", r.bytes);
    TRY(parallel_for(0, (r.bytes + RANGE_BYTES - 1) / RANGE_BYTES, read_range, &r, err));
    *out = r.sum;
    return ST_OK;
}
