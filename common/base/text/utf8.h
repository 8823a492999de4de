/* UTF-8, RFC 3629. */
#ifndef MTPS_BASE_TEXT_UTF8_H
#define MTPS_BASE_TEXT_UTF8_H

#include <stddef.h>
#include <stdint.h>

enum { UTF8_MAX = 4 };

/* Bytes of a code point of at most 0x10FFFF at out[UTF8_MAX]; gives their number. Surrogates are
 * the caller's business. */
size_t utf8_put(uint32_t code, char *out);

/* The columns that a text takes on a terminal, in any locale: two for East Asian characters and
 * emoji, none for the common combining marks, and one for the rest and for each invalid byte. */
size_t utf8_columns(const char *text);
/* The bytes of the longest beginning that fits into so many columns. */
size_t utf8_fit(const char *text, size_t columns);

#endif
