/* Text in another encoding to UTF-8, as it is read. Bytes that are no text of the
 * encoding become the byte ff, which no UTF-8 has: the row's reader finds it. Not
 * thread-safe. */
#ifndef MTPS_DATA_RAW_IO_SOURCE_DECODE_H
#define MTPS_DATA_RAW_IO_SOURCE_DECODE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"
#include "common/config/settings.h"
#include "common/base/text/text.h"

enum { DECODE_BLOCK = 64 * 1024 };

struct source_decode;
enum status source_decode_open(enum encoding from, struct source_decode **out,
                               struct error *err) MUST_USE;
void source_decode_close(struct source_decode *d);

/* Room for bytes of the file, *n of them; tell how many were put there. */
char *source_decode_room(struct source_decode *d, size_t *n);
void source_decode_add(struct source_decode *d, size_t n, bool at_end);
/* Up to `capacity` (>= 4) bytes of UTF-8. 0: more bytes are needed. */
size_t source_decode_take(struct source_decode *d, char *to, size_t capacity);

/* The encoding that a text which is no UTF-8 has most likely, as data.encoding names it.
 */
const char *source_decode_guess(struct text t);

#endif
