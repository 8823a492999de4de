/* Converts text to UTF-8 while it is read. An invalid sequence becomes the byte 0xff,
 * which UTF-8 never contains, so the row is later reported as bad. Not thread-safe. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_DECODE_H
#define MTPS_DATA_RAW_IO_SOURCE_DECODE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"
#include "common/config/settings.h"

enum { DECODE_BLOCK = 64 * 1024 };

struct source_decode;
enum status source_decode_open(enum encoding from, struct source_decode **out, struct error *err) MUST_USE;
void source_decode_close(struct source_decode *d);

/* Gives a buffer for up to *n bytes of input; source_decode_add() commits them. */
char *source_decode_buffer(struct source_decode *d, size_t *n);
void source_decode_add(struct source_decode *d, size_t n, bool at_end);
/* Writes up to `capacity` (at least 4) bytes of UTF-8. Returns 0 if it needs input. */
size_t source_decode_take(struct source_decode *d, char *to, size_t capacity);

#endif
