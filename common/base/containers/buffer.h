/* Text or bytes that grow. After a failed allocation nothing more is added, so a caller adds
 * as much as it likes and checks once at the end. A zeroed struct is an empty buffer. */
#ifndef MTPS_BASE_CONTAINERS_BUFFER_H
#define MTPS_BASE_CONTAINERS_BUFFER_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

struct buffer {
    char *text; /* ends with 0; NULL when nothing was added */
    size_t n, capacity;
    bool failed;
};

/* Appends n bytes for the caller to fill, and gives their address; NULL after a failure. */
char *buffer_extend(struct buffer *b, size_t n);
void buffer_add(struct buffer *b, const void *bytes, size_t n);
void buffer_puts(struct buffer *b, const char *text);
void buffer_printf(struct buffer *b, const char *fmt, ...) PRINTF_LIKE(2, 3);
void buffer_vprintf(struct buffer *b, const char *fmt, va_list args) PRINTF_LIKE(2, 0);
/* Empties it and forgets a failure; the memory stays. */
void buffer_clear(struct buffer *b);

/* Gives the text away (caller frees with mem_free), "" when nothing was added;
 * ST_NOMEM when an addition failed. The buffer is empty afterwards. */
enum status buffer_take(struct buffer *b, char **out, struct error *err) MUST_USE;
void buffer_close(struct buffer *b);

#endif
