/* Escapes control characters byte by byte, and builds stdio streams on top of that. */
#include "common/base/os/terminal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/os/full_io.h"
#include "common/base/os/launcher.h"
#include "common/base/text/utf8.h"

enum {
    MOST_PER_BYTE = 10, /* the most bytes that filter_byte() writes, with the final zero */
    BLOCK = 8 << 10
};

/* The state of the escaping between writes, since a write may end in the middle of a character. */
struct filter {
    int n_missing; /* bytes that the current UTF-8 character still lacks */
    uint32_t held; /* the character's first one or two bytes, while it may become a control character */
};

struct escaping_stream {
    int fd;
    bool unchanged;
    struct filter filter;
};

static struct escaping_stream standard_out = {.fd = STDOUT_FILENO}, standard_errors = {.fd = STDERR_FILENO};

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

/* Writes escaped bytes for a stdio stream. Returns 0 after a failure, as stdio expects; errno has the reason. */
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

enum status terminal_not_written(struct error *err)
{
    const int why = errno ? errno : EIO;
    error_set(err, ST_IO, "standard output cannot be written: %s", strerror(why));
    return error_hint(err, ST_IO, "%s",
                      why == ENOSPC ? "free some disk space, or redirect the output to another disk"
                                    : "redirect the output to a file or an open pipe");
}

/* ---- who reads ---- */

static size_t own_columns(int fd)
{
    struct winsize size;
    if (!isatty(fd)) return 0;
    return ioctl(fd, TIOCGWINSZ, &size) || !size.ws_col ? TERMINAL_TEXT_COLUMNS : size.ws_col;
}

static size_t columns_of_process(long pid, int fd)
{
    char path[64];
    struct stat s;
    snprintf(path, sizeof path, "/proc/%ld/fd/%d", pid, fd);
    if (stat(path, &s) || !S_ISCHR(s.st_mode)) return 0;
    int device = open(path, O_WRONLY | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
    if (device < 0) return 0;
    size_t columns = own_columns(device);
    close(device);
    return columns;
}

static const char *variable_of(int fd)
{
    return fd == STDOUT_FILENO ? TERMINAL_VARIABLES "STDOUT" : TERMINAL_VARIABLES "STDERR";
}

size_t terminal_columns(int fd)
{
    enum launcher_kind kind = launcher_kind();
    if (kind == LAUNCHER_NONE || kind == LAUNCHER_SRUN) return own_columns(fd);
    /* mpirun gives a rank pipes or a pseudo-terminal, wherever its own output goes. */
    struct stat s;
    bool is_forwarded = isatty(fd) || (!fstat(fd, &s) && S_ISFIFO(s.st_mode));
    long forwarder = is_forwarded ? launcher_forwarder() : 0;
    if (!forwarder) return 0;
    const char *told = getenv(variable_of(fd));
    return told ? strtoul(told, NULL, 10) : columns_of_process(forwarder, fd);
}

bool terminal_is_watched(int fd)
{
    return terminal_columns(fd) > 0;
}

size_t terminal_text_columns(int fd)
{
    size_t columns = terminal_columns(fd);
    return columns && columns < TERMINAL_TEXT_COLUMNS ? columns : TERMINAL_TEXT_COLUMNS;
}

void terminal_tell_ranks(void)
{
    for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO; fd++) {
        char text[32];
        snprintf(text, sizeof text, "%zu", terminal_columns(fd));
        setenv(variable_of(fd), text, 1);
    }
}

/* Returns the length of the first wrapped line: up to the last space that fits the columns, or else to the first one
 * that does not. */
static size_t first_line(const char *text, size_t columns)
{
    size_t fit = utf8_fit(text, columns), end = 0, i = 0;
    if (!text[fit]) return fit;
    for (bool is_quoted = false; text[i] && (i <= fit || !end); i++) {
        is_quoted ^= text[i] == '`';
        if (i && text[i] == ' ' && text[i - 1] != ' ' && !is_quoted) end = i;
    }
    return end ? end : i;
}

void terminal_wrap(const char *text, size_t columns, char *out, size_t size)
{
    *out = '\0';
    for (size_t at = 0; *text && at < size;) {
        size_t n = first_line(text, at && columns > 2 ? columns - 2 : columns);
        at += (size_t)snprintf(out + at, size - at, "%s%.*s", at ? "\n  " : "", (int)n, text);
        text += n + strspn(text + n, " ");
    }
}

void terminal_say(const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    if (terminal_is_watched(STDOUT_FILENO)) {
        char text[BLOCK], lines[2 * BLOCK];
        vsnprintf(text, sizeof text, fmt, args);
        terminal_wrap(text, terminal_text_columns(STDOUT_FILENO), lines, sizeof lines);
        fputs(lines, stdout);
    } else {
        vprintf(fmt, args);
    }
    va_end(args);
    putchar('\n');
}
