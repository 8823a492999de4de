/* A filter for bytes, and stdio streams on top of it. */
#include "common/base/os/terminal.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/os/full_io.h"

enum {
    MOST_PER_BYTE = 10, /* bytes that filter_byte() writes, with the final zero */
    BLOCK = 8 << 10
};

/* A write may end in the middle of a character. */
struct filter {
    int n_missing; /* bytes of the current UTF-8 character */
    uint32_t
        held; /* its first one or two bytes, while it may become a control character */
};

struct escaping_stream {
    int fd;
    bool unchanged;
    struct filter filter;
};

static struct escaping_stream standard_out = {.fd = STDOUT_FILENO},
                              standard_errors = {.fd = STDERR_FILENO};

/* The code point of a control character with these UTF-8 bytes, or 0. */
static uint32_t control_code(uint32_t bytes)
{
    if (bytes >= 0xc280 && bytes <= 0xc29f) return bytes - 0xc200;
    if (bytes >= 0xe280aa && bytes <= 0xe280ae) return bytes - 0xe280aa + 0x202a;
    if (bytes >= 0xe281a6 && bytes <= 0xe281a9) return bytes - 0xe281a6 + 0x2066;
    return 0;
}

static bool begins_control(uint32_t bytes)
{
    return bytes == 0xc2 || bytes == 0xe2 || bytes == 0xe280 || bytes == 0xe281;
}

static size_t filter_byte(struct filter *f, unsigned char c, char out[MOST_PER_BYTE])
{
    bool c1 = c >= 0x80 && c < 0xa0, continues = f->n_missing && (c & 0xc0) == 0x80;
    uint32_t held = f->held, bytes = held << 8 | c, code = control_code(bytes);
    size_t n = 0;
    if (continues)
        f->n_missing--;
    else
        f->n_missing = c > 0xf4 ? 0 : (c >= 0xc2) + (c >= 0xe0) + (c >= 0xf0);
    f->held = begins_control(bytes) ? bytes : begins_control(c) ? c : 0;
    if (begins_control(bytes)) return 0;
    if (code) return (size_t)snprintf(out, MOST_PER_BYTE, "\\u%04x", (uint16_t)code);
    if (held >> 8) out[n++] = (char)(held >> 8);
    if (held) out[n++] = (char)held;
    if (c == 0x7f) return n + (size_t)snprintf(out + n, MOST_PER_BYTE - n, "\\u%04x", c);
    if ((c1 && !continues) || (c < 0x20 && c != '\n' && c != '\t'))
        return n + (size_t)snprintf(out + n, MOST_PER_BYTE - n, "\\x%02x", c);
    if (!f->held) out[n++] = (char)c;
    return n;
}

void terminal_escape(const char *text, char *out, size_t size)
{
    struct filter filter = {0};
    size_t at = 0;
    for (; *text; text++) {
        char bytes[MOST_PER_BYTE];
        size_t n = filter_byte(&filter, (unsigned char)*text, bytes);
        if (at + n >= size) break;
        memcpy(out + at, bytes, n);
        at += n;
    }
    out[at] = '\0';
}

static bool write_all(int fd, const char *bytes, size_t n)
{
    return full_write(fd, bytes, n, FULL_IO_NEXT) == n;
}

/* Returns 0 after a failure, as stdio expects; errno has the reason. */
static ssize_t write_escaped(void *cookie, const char *bytes, size_t n)
{
    struct escaping_stream *s = cookie;
    if (s->unchanged) return write_all(s->fd, bytes, n) ? (ssize_t)n : 0;
    for (size_t i = 0; i < n;) {
        char block[BLOCK];
        size_t filled = 0;
        while (i < n && filled + MOST_PER_BYTE <= sizeof block)
            filled += filter_byte(&s->filter, (unsigned char)bytes[i++], block + filled);
        if (!write_all(s->fd, block, filled)) return 0;
    }
    return (ssize_t)n;
}

static FILE *open_stream(struct escaping_stream *s, int buffering, FILE *fallback)
{
    FILE *f = fopencookie(s, "w", (cookie_io_functions_t){.write = write_escaped});
    if (f) setvbuf(f, NULL, buffering, 0);
    return f ? f : fallback;
}

void terminal_protect(void)
{
    stdout = open_stream(&standard_out, isatty(STDOUT_FILENO) ? _IOLBF : _IOFBF, stdout);
    stderr = open_stream(&standard_errors, _IONBF, stderr);
}

void terminal_carry_data(bool data)
{
    /* mpirun gives each rank a pseudo-terminal, wherever its own output goes. */
    bool terminal = isatty(STDOUT_FILENO) && !getenv("OMPI_COMM_WORLD_RANK");
    fflush(stdout); /* a failure stays in the stream's error flag */
    standard_out.unchanged = data && !terminal;
}

void terminal_control(int fd, const char *sequence)
{
    fflush(fd == STDOUT_FILENO ? stdout : stderr);
    write_all(fd, sequence, strlen(sequence));
}
