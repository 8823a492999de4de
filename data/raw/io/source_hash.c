/* Hashes of whole files, and cheap fingerprints from samples of them. */
#include "data/raw/io/source_hash.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/os/input.h"
#include "common/base/mem.h"

enum { N_SAMPLES = 16, SAMPLE_BYTES = SOURCE_SAMPLE / N_SAMPLES };

bool source_hashing_begin(struct source_hashing *h)
{
    *h = (struct source_hashing){.hash = source_hash_contents(),
                                 .chunk = mem_alloc(SOURCE_HASH_CHUNK)};
    return h->chunk != NULL;
}

void source_hashing_add(struct source_hashing *h, const char *bytes, size_t n)
{
    assert(h->chunk && h->n < SOURCE_HASH_CHUNK);
    h->bytes += n;
    while (n) {
        size_t space = SOURCE_HASH_CHUNK - h->n, count = n < space ? n : space;
        memcpy(h->chunk + h->n, bytes, count);
        h->n += count;
        bytes += count;
        n -= count;
        if (h->n < SOURCE_HASH_CHUNK) return;
        source_hash_add(&h->hash, h->chunk, h->n);
        h->n = 0;
    }
}

struct source_hash source_hashing_end(struct source_hashing *h)
{
    if (h->n) source_hash_add(&h->hash, h->chunk, h->n);
    h->n = 0;
    return h->hash;
}

void source_hashing_close(struct source_hashing *h)
{
    mem_free(h->chunk);
    *h = (struct source_hashing){0};
}

bool source_sample(const char *path, uint64_t *out)
{
    char bytes[SAMPLE_BYTES];
    struct stat s;
    const char *why;
    int fd = input_open(path, &why);
    bool ok = fd >= 0 && fstat(fd, &s) == 0;
    uint64_t h = 0, size = ok ? (uint64_t)s.st_size : 0;
    /* The first sample begins the file, and the last one ends it. */
    for (uint64_t i = 0; ok && i < N_SAMPLES; i++) {
        uint64_t last = size > SAMPLE_BYTES ? size - SAMPLE_BYTES : 0;
        uint64_t at =
            size > SOURCE_SAMPLE ? last / (N_SAMPLES - 1) * i : i * SAMPLE_BYTES;
        if (size > SOURCE_SAMPLE && i == N_SAMPLES - 1) at = last;
        ssize_t n = at < size ? pread(fd, bytes, sizeof bytes, (off_t)at) : 0;
        ok = n >= 0;
        if (n > 0) h = hash_bytes(bytes, (size_t)n, h + at);
    }
    if (fd >= 0) close(fd);
    *out = h;
    return ok;
}

void source_state(const char *path, const struct stat *s, char out[SOURCE_STATE])
{
    uint64_t sample = 0;
    if (S_ISREG(s->st_mode) && !source_sample(path, &sample)) sample = 0;
    snprintf(out, SOURCE_STATE, "%" PRIu64 " %" PRId64 " %016" PRIx64,
             (uint64_t)s->st_size, (int64_t)s->st_mtim.tv_sec, sample);
}
