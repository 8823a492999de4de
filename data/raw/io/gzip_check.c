#include "data/raw/io/gzip_check.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <zlib.h>

enum { TRAILER = 8, HEADER = 10, WINDOW = 64 * 1024 };

static uint32_t number(const unsigned char *b)
{
    return (uint32_t)b[0] | (uint32_t)b[1] << 8 | (uint32_t)b[2] << 16 | (uint32_t)b[3] << 24;
}

void gzip_check_begin(struct gzip_check *c, int fd)
{
    struct stat st;
    *c = (struct gzip_check){.fd = fd};
    if (fstat(fd, &st) == 0 && st.st_size > 0) c->file_bytes = (uint64_t)st.st_size;
}

void gzip_check_add(struct gzip_check *c, const void *data, size_t n)
{
    c->n += n;
    c->crc = (uint32_t)crc32_z(c->crc, data, n);
}

/* Magic, deflate, no reserved flag, and the two bytes that writers fill from a short list. */
static bool is_header(const unsigned char *b)
{
    bool speed = b[8] == 0 || b[8] == 2 || b[8] == 4, system = b[9] <= 13 || b[9] == 255;
    return b[0] == 0x1f && b[1] == 0x8b && b[2] == 8 && !(b[3] & 0xe0) && speed && system;
}

static bool is_trailer(const struct gzip_check *c, const unsigned char *b)
{
    return number(b) == c->crc && number(b + 4) == (uint32_t)c->n;
}

/* Is the stream followed by padding, or by a second one? Compressed bytes look like a header by
 * chance at one place in 2^37, like the trailer at one in 2^64. */
static bool ends_earlier(const struct gzip_check *c)
{
    unsigned char window[WINDOW];
    for (uint64_t at = 1; at + HEADER <= c->file_bytes;) {
        ssize_t got = pread(c->fd, window, sizeof window, (off_t)at);
        if (got < HEADER) return true; /* it cannot be told */
        for (ssize_t i = 0; i + HEADER <= got; i++)
            if (is_header(window + i) || is_trailer(c, window + i + HEADER - TRAILER)) return true;
        at += (uint64_t)got - HEADER + 1;
    }
    return false;
}

bool gzip_check_holds(const struct gzip_check *c)
{
    unsigned char end[TRAILER];
    if (c->file_bytes < TRAILER ||
        pread(c->fd, end, TRAILER, (off_t)(c->file_bytes - TRAILER)) != TRAILER)
        return true;
    return is_trailer(c, end) || ends_earlier(c);
}
