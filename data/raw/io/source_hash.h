/* Two independent 64-bit hashes of everything added, in order and in the same pieces. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_HASH_H
#define MTPS_DATA_RAW_IO_SOURCE_HASH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/hash.h"

enum { SOURCE_HASH_CHUNK = 1 << 20 }; /* contents are added in pieces of this size */

struct source_hash {
    uint64_t a, b;
};

/* Before anything of a file's contents is added. */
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

/* The same of contents that come in pieces of any length. */
struct source_hashing {
    struct source_hash hash;
    uint64_t bytes;
    char *chunk; /* [SOURCE_HASH_CHUNK], of which n are filled */
    size_t n;
};
/* False when memory is short. */
bool source_hashing_begin(struct source_hashing *h);
void source_hashing_add(struct source_hashing *h, const char *bytes, size_t n);
struct source_hash source_hashing_end(struct source_hashing *h);
void source_hashing_close(struct source_hashing *h);

/* A hash of 16 pieces of a file, spread over it from its first byte to its last: all of a file up to
 * SOURCE_SAMPLE bytes. False when it cannot be read. */
enum { SOURCE_SAMPLE = 256 << 10 };
bool source_sample(const char *path, uint64_t *out);

/* A file's state as text, the same on every host that sees it: size, time in seconds, sample. */
enum { SOURCE_STATE = 80 };
void source_state(const char *path, const struct stat *s, char out[SOURCE_STATE]);

#endif
