/* Hashes of whole files, and cheap fingerprints from samples of them. */
#include "data/raw/io/source_hash.h"

#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "common/base/mem.h"
#include "common/base/os/file.h"
#include "data/raw/io/source_input.h"
#include "data/raw/objects/object_tree.h"

enum { N_SAMPLES = 16, SAMPLE_BYTES = SOURCE_SAMPLE / N_SAMPLES };

bool source_hashing_begin(struct source_hashing *h)
{
    *h = (struct source_hashing){.hash = source_hash_contents(), .chunk = mem_alloc(SOURCE_HASH_CHUNK)};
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

static enum status copy_chunks(struct source_input *in, int fd, const char *to, struct source_hash *hash,
                               struct error *err)
{
    char *chunk = mem_alloc(SOURCE_HASH_CHUNK);
    enum status st = chunk ? ST_OK : mem_error(err, "copying a file", SOURCE_HASH_CHUNK);
    size_t n = SOURCE_HASH_CHUNK;
    for (uint64_t at = 0; st == ST_OK && n == SOURCE_HASH_CHUNK; at += n) {
        st = source_input_read(in, at, chunk, SOURCE_HASH_CHUNK, &n, err);
        if (st == ST_IO && !in->object) st = ST_NOINPUT;
        if (st == ST_OK) source_hash_add(hash, chunk, n);
        if (st == ST_OK && to) st = file_write_all(fd, to, chunk, n, err);
    }
    mem_free(chunk);
    return st;
}

enum status source_copy(const char *from, const char *to, struct source_hash *hash, struct error *err)
{
    struct source_input in;
    TRY(source_input_open(from, &in, err));
    const int fd = to ? open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666) : -1;
    enum status st =
        to && fd < 0 ? file_error(ST_CANTCREATE, err, "cannot be created", to) : copy_chunks(&in, fd, to, hash, err);
    if (st == ST_OK) st = source_guard_check(&in.guard, from, err);
    if (fd >= 0) close(fd);
    source_input_close(&in);
    return st;
}

/* Implements source_sample() for an object. Objects are never changed in place, and the store has a checksum of
 * most. */
static enum status sample_object(const char *address, uint64_t *out, struct error *err)
{
    struct object_version v;
    uint64_t checksum;
    TRY(object_tree_checksum(address, &v, &checksum, err));
    *out = hash_pair(v.info.bytes, checksum ? checksum : (uint64_t)v.info.modified);
    return ST_OK;
}

enum status source_hash_object(const char *address, struct source_hash *h, struct error *err)
{
    uint64_t sample;
    TRY(sample_object(address, &sample, err));
    source_hash_add(h, &sample, sizeof sample);
    return ST_OK;
}

bool source_sample(const char *path, uint64_t *out)
{
    char bytes[SAMPLE_BYTES];
    struct source_input in;
    if (address_is(path)) return sample_object(path, out, NULL) == ST_OK;
    bool ok = source_input_open(path, &in, NULL) == ST_OK;
    uint64_t h = 0, size = in.guard.bytes;
    /* The first sample begins the file, and the last one ends it. */
    for (uint64_t i = 0; ok && i < N_SAMPLES; i++) {
        uint64_t last = size > SAMPLE_BYTES ? size - SAMPLE_BYTES : 0;
        uint64_t at = size > SOURCE_SAMPLE ? last / (N_SAMPLES - 1) * i : i * SAMPLE_BYTES;
        size_t n = 0;
        if (size > SOURCE_SAMPLE && i == N_SAMPLES - 1) at = last;
        ok = at >= size || source_input_read(&in, at, bytes, sizeof bytes, &n, NULL) == ST_OK;
        if (ok && n) h = hash_bytes(bytes, n, h + at);
    }
    source_input_close(&in);
    *out = h;
    return ok;
}

void source_state(const char *path, const struct source_guard *state, char out[SOURCE_STATE])
{
    uint64_t sample = 0;
    if (!source_sample(path, &sample)) sample = 0;
    snprintf(out, SOURCE_STATE, "%" PRIu64 " %" PRId64 " %016" PRIx64, state->bytes, source_guard_seconds(state),
             sample);
}
