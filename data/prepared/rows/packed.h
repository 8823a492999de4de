/* Numbers and arrays laid end to end, for pages, files of the cache and messages between
 * workers. Everything starts at a multiple of 8 bytes, so arrays are used in place. */
#ifndef MTPS_DATA_PREPARED_ROWS_PACKED_H
#define MTPS_DATA_PREPARED_ROWS_PACKED_H

#include <stdint.h>
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/text/text.h"

static inline size_t packed_size(size_t bytes)
{
    return (bytes + 7) / 8 * 8;
}

/* Appends space for the caller to fill; NULL when memory is short. */
static inline void *pack_space(struct buffer *b, size_t bytes)
{
    char *to = buffer_extend(b, packed_size(bytes));
    if (to) memset(to + bytes, 0, packed_size(bytes) - bytes);
    return to;
}

static inline void pack(struct buffer *b, const void *data, size_t bytes)
{
    void *to = pack_space(b, bytes);
    if (to && bytes) memcpy(to, data, bytes);
}

static inline void pack_u64(struct buffer *b, uint64_t v)
{
    pack(b, &v, sizeof v);
}

/* Appends bytes, preceded by their length. */
static inline void pack_text(struct buffer *b, const void *data, size_t bytes)
{
    pack_u64(b, bytes);
    pack(b, data, bytes);
}

static inline void pack_string(struct buffer *b, const char *s)
{
    pack_text(b, s, strlen(s) + 1);
}

static inline enum status packed_status(const struct buffer *b, const char *what, struct error *err)
{
    return b->failed ? mem_error(err, what, b->n) : ST_OK;
}

/* A reader of packed bytes. Reading past the end sets `bad` and gives zeros or NULL, so a caller checks once. */
struct unpacker {
    const char *at;
    size_t left;
    bool bad;
};

static inline struct unpacker unpacker_of(const struct buffer *b)
{
    return (struct unpacker){b->text, b->n, false};
}

static inline const void *unpack(struct unpacker *u, uint64_t n, size_t size)
{
    u->bad = u->bad || n > u->left / size || packed_size(n * size) > u->left;
    if (u->bad) return NULL;
    const char *at = u->at;
    if (n) u->at += packed_size(n * size);
    u->left -= packed_size(n * size);
    return at;
}

static inline uint64_t unpack_u64(struct unpacker *u)
{
    const uint64_t *v = unpack(u, 1, sizeof *v);
    return v ? *v : 0;
}

static inline struct text unpack_text(struct unpacker *u)
{
    uint64_t n = unpack_u64(u);
    const char *s = unpack(u, n, 1);
    return (struct text){s, s ? n : 0};
}

static inline const char *unpack_string(struct unpacker *u)
{
    struct text t = unpack_text(u);
    u->bad = u->bad || !t.n || t.s[t.n - 1];
    return u->bad ? "" : t.s;
}

#endif
