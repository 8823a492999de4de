/* Scans a file for line starts that lie outside quotes. */
#include "data/raw/raw_offsets.h"

#include <assert.h>
#include <errno.h>
#include <unistd.h>

#include "common/base/os/input.h"
#include "common/base/mem.h"
#include "data/raw/io/source_file.h"

/* A quote that stays open for more bytes than this is taken to be a stray one. */
enum { LONGEST_QUOTE = 64 << 10 };

struct raw_offsets {
    const char *path;
    int fd;
    bool hashes;
    struct source_hash hash;
    uint64_t offset, n_lines, n_quotes; /* scanned so far */
    size_t at, n;                       /* chunk[at, n) is not scanned yet */
    char chunk[SOURCE_HASH_CHUNK];
};

static enum status check_seekable(struct raw_offsets *c, enum encoding encoding,
                                  bool *can_seek, struct error *err)
{
    struct source_file *f;
    const char *damage;
    size_t n;
    TRY(source_file_open(c->path, encoding, &f, err));
    enum status st = source_file_read(f, c->chunk, sizeof c->chunk, &n, &damage, err);
    *can_seek = st == ST_OK && source_file_can_seek(f);
    source_file_close(f);
    return st;
}

enum status raw_offsets_open(const char *path, enum encoding encoding, bool hash,
                             struct raw_offsets **out, struct error *err)
{
    const char *why;
    bool can_seek = false;
    struct raw_offsets *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, path, sizeof *c);
    c->path = path;
    c->hashes = hash;
    c->hash = source_hash_contents();
    c->fd = input_open(path, &why);
    enum status st = c->fd < 0 ? error_set(err, ST_NOINPUT, "%s: %s", path, why)
                               : check_seekable(c, encoding, &can_seek, err);
    *out = can_seek ? c : NULL;
    if (!can_seek) raw_offsets_close(c);
    return st;
}

void raw_offsets_close(struct raw_offsets *c)
{
    if (c && c->fd >= 0) close(c->fd);
    mem_free(c);
}

/* Refills the chunk once it is used up. c->n is 0 at the end of the file. */
static enum status fill(struct raw_offsets *c, struct error *err)
{
    if (c->at < c->n) return ST_OK;
    c->at = c->n = 0;
    while (c->n < sizeof c->chunk) {
        ssize_t got = read(c->fd, c->chunk + c->n, sizeof c->chunk - c->n);
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return error_set(err, ST_IO, "%s: %s", c->path, strerror(errno));
        if (!got) break;
        c->n += (size_t)got;
    }
    if (c->hashes && c->n) source_hash_add(&c->hash, c->chunk, c->n);
    return ST_OK;
}

static void advance(struct raw_offsets *c, size_t n)
{
    assert(n <= c->n - c->at);
    c->n_lines += raw_chunk_count(c->chunk + c->at, n, '\n');
    c->n_quotes += raw_chunk_count(c->chunk + c->at, n, '"');
    c->at += n;
    c->offset += n;
}

enum status raw_offsets_skip(struct raw_offsets *c, uint64_t offset, struct error *err)
{
    while (c->offset < offset) {
        TRY(fill(c, err));
        if (!c->n) break;
        size_t left = c->n - c->at;
        advance(c, offset - c->offset < left ? offset - c->offset : left);
    }
    return ST_OK;
}

enum status raw_offsets_next(struct raw_offsets *c, struct raw_position *position,
                             struct error *err)
{
    uint64_t give_up = c->offset + LONGEST_QUOTE;
    for (;;) {
        TRY(fill(c, err));
        if (!c->n) break;
        const char *from = c->chunk + c->at, *end = memchr(from, '\n', c->n - c->at);
        advance(c, end ? (size_t)(end - from) + 1 : c->n - c->at);
        if (end && (c->n_quotes % 2 == 0 || c->offset > give_up)) break;
    }
    position->offset = c->offset;
    position->line = c->n_lines + 1;
    return ST_OK;
}

struct source_hash raw_offsets_hash(const struct raw_offsets *c)
{
    return c->hash;
}
