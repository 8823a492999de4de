#include "common/base/containers/buffer.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"

char *buffer_extend(struct buffer *b, size_t n)
{
    b->failed = b->failed || n >= SIZE_MAX - b->n || !ARRAY_RESERVE(b->text, b->capacity, b->n + n + 1);
    if (b->failed) return NULL;
    b->n += n;
    b->text[b->n] = '\0';
    return b->text + b->n - n;
}

void buffer_add(struct buffer *b, const void *bytes, size_t n)
{
    char *to = buffer_extend(b, n);
    if (to && n) memcpy(to, bytes, n);
}

void buffer_puts(struct buffer *b, const char *text)
{
    buffer_add(b, text, strlen(text));
}

void buffer_vprintf(struct buffer *b, const char *fmt, va_list args)
{
    va_list again;
    va_copy(again, args);
    int n = vsnprintf(NULL, 0, fmt, args);
    char *to = n < 0 ? NULL : buffer_extend(b, (size_t)n);
    if (to) vsnprintf(to, (size_t)n + 1, fmt, again);
    va_end(again);
}

void buffer_printf(struct buffer *b, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    buffer_vprintf(b, fmt, args);
    va_end(args);
}

void buffer_clear(struct buffer *b)
{
    if (b->text) b->text[0] = '\0';
    b->n = 0;
    b->failed = false;
}

enum status buffer_take(struct buffer *b, char **out, struct error *err)
{
    buffer_add(b, "", 0);
    if (b->failed) {
        buffer_close(b);
        return mem_error(err, "text", 0);
    }
    *out = b->text;
    *b = (struct buffer){0};
    return ST_OK;
}

void buffer_close(struct buffer *b)
{
    mem_free(b->text);
    *b = (struct buffer){0};
}
