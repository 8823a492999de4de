/* Runs zlib over one gzip member after another. */
#include "data/raw/io/source_gzip.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define ZLIB_CONST
#include <zlib.h>

#include "common/base/mem.h"

enum { BLOCK = 64 << 10, GZIP_ONLY = 16, FIRST_BYTE = 0x1f };

struct source_gzip {
    z_stream z;
    source_gzip_input *input;
    void *arg;
    uint64_t bytes_given, n_members; /* n_members counts the members that have begun */
    bool in_member, ended;
    char damage[112]; /* describes the damage; "" if there is none */
    unsigned char block[BLOCK];
};

struct source_gzip *source_gzip_open(source_gzip_input *input, void *arg)
{
    struct source_gzip *g = mem_zeroed(1, sizeof *g);
    if (!g) return NULL;
    g->input = input;
    g->arg = arg;
    if (inflateInit2(&g->z, GZIP_ONLY + MAX_WBITS) == Z_OK) return g;
    mem_free(g);
    return NULL;
}

void source_gzip_close(struct source_gzip *g)
{
    if (g) inflateEnd(&g->z);
    mem_free(g);
}

static void fail(struct source_gzip *g, const char *why)
{
    if (!strcmp(why, "incorrect data check") || !strcmp(why, "incorrect length check"))
        why = "the data does not match the checksum or length in its trailer";
    if (g->n_members > 1)
        snprintf(g->damage, sizeof g->damage, "gzip member %llu: %s", (unsigned long long)g->n_members, why);
    else
        snprintf(g->damage, sizeof g->damage, "gzip: %s", why);
    g->ended = true;
}

static void refill(struct source_gzip *g)
{
    const void *block = NULL;
    g->z.avail_in = (uInt)g->input(g->arg, &block);
    g->z.next_in = block;
    g->bytes_given += g->z.avail_in;
}

static void begin_member(struct source_gzip *g)
{
    g->in_member = g->z.avail_in && g->z.next_in[0] == FIRST_BYTE;
    g->ended = !g->in_member;
    if (g->in_member && g->n_members++) inflateReset(&g->z);
}

static void inflate_some(struct source_gzip *g)
{
    int got = inflate(&g->z, Z_NO_FLUSH);
    if (got == Z_STREAM_END)
        g->in_member = false;
    else if (got == Z_BUF_ERROR)
        fail(g, "the input is truncated");
    else if (got == Z_MEM_ERROR)
        fail(g, "cannot allocate memory");
    else if (got != Z_OK)
        fail(g, g->z.msg ? g->z.msg : "the stream is not valid");
}

size_t source_gzip_read(struct source_gzip *g, const void **block)
{
    g->z.next_out = g->block;
    g->z.avail_out = BLOCK;
    while (g->z.avail_out && !g->ended) {
        if (!g->z.avail_in) refill(g);
        if (g->in_member)
            inflate_some(g);
        else
            begin_member(g);
    }
    *block = g->block;
    return BLOCK - g->z.avail_out;
}

const char *source_gzip_damage(const struct source_gzip *g)
{
    return g->damage[0] ? g->damage : NULL;
}

uint64_t source_gzip_bytes_in(const struct source_gzip *g)
{
    return g->bytes_given - g->z.avail_in;
}

void source_gzip_compress(const void *bytes, size_t n, struct buffer *out)
{
    enum { MEMORY_LEVEL = 8 }; /* zlib's default */
    z_stream z = {.next_in = bytes};
    int code = deflateInit2(&z, Z_BEST_SPEED, Z_DEFLATED, GZIP_ONLY + MAX_WBITS, MEMORY_LEVEL, Z_DEFAULT_STRATEGY);
    while (code == Z_OK) {
        unsigned char block[BLOCK];
        size_t left = n - z.total_in;
        z.avail_in = left < BLOCK ? (uInt)left : BLOCK;
        z.next_out = block;
        z.avail_out = BLOCK;
        code = deflate(&z, left <= BLOCK ? Z_FINISH : Z_NO_FLUSH);
        buffer_add(out, block, BLOCK - z.avail_out);
    }
    out->failed |= code != Z_STREAM_END;
    deflateEnd(&z);
}
