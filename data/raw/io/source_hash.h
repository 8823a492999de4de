/* A 128-bit hash for cache keys, made of two independent 64-bit hashes. It depends on
 * the bytes, their order, and how they are divided among the calls. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_HASH_H
#define MTPS_DATA_RAW_IO_SOURCE_HASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/hash.h"
#include "data/raw/io/source_guard.h"

enum { SOURCE_HASH_CHUNK = 1 << 20 }; /* files are hashed in chunks of this size */

struct source_hash {
    uint64_t a, b;
};

/* The initial state for hashing a file's contents. */
static inline struct source_hash source_hash_contents(void)
{
    return (struct source_hash){1, 2};
}

static inline void source_hash_add(struct source_hash *h, const void *data, size_t n)
{
    h->a = hash_bytes(data, n, h->a + n);
    h->b = hash_bytes(data, n, h->b ^ UINT64_C(0x9e3779b97f4a7c15));
}

static inline void source_hash_text(struct source_hash *h, const char *text)
{
    source_hash_add(h, text, strlen(text) + 1);
}

/* Hashes a file's contents from reads of any length, by collecting whole chunks. */
struct source_hashing {
    struct source_hash hash;
    uint64_t bytes;
    char *chunk; /* [SOURCE_HASH_CHUNK] the current chunk, of which n bytes are filled */
    size_t n;
};
/* Starts hashing a file. Returns false when memory is short. */
bool source_hashing_begin(struct source_hashing *h);
void source_hashing_add(struct source_hashing *h, const char *bytes, size_t n);
struct source_hash source_hashing_end(struct source_hashing *h);
void source_hashing_close(struct source_hashing *h);

/* Hashes the file or object `from` into *hash, and also copies it to a new file at `to` unless that is NULL. The
 * bytes are hashed in chunks, of which the last may be empty. The copy is not synced. */
enum status source_copy(const char *from, const char *to, struct source_hash *hash, struct error *err) MUST_USE;

/* source_sample() hashes 16 evenly spaced samples of a file, which cover all of it up to SOURCE_SAMPLE bytes. For an
 * object in a store it hashes the store's checksum, or else the size and the time. False if the file cannot be read. */
enum { SOURCE_SAMPLE = 256 << 10 };
bool source_sample(const char *path, uint64_t *out);

/* Adds the source_sample() of an object to the hash, where it stands for all the object's bytes. */
enum status source_hash_object(const char *address, struct source_hash *h, struct error *err) MUST_USE;

/* source_state() writes a file's fingerprint as a text that all hosts agree on: its size, its time of modification
 * in whole seconds, and the hash of some samples of its contents (source_sample()). */
enum { SOURCE_STATE = 80 };
void source_state(const char *path, const struct source_guard *state, char out[SOURCE_STATE]);

#endif
