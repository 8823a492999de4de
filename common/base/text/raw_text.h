/* Small questions about pieces of text. */
#ifndef MTPS_BASE_TEXT_RAW_TEXT_H
#define MTPS_BASE_TEXT_RAW_TEXT_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#include "common/base/text/text.h"

static inline bool raw_text_is_blank(char c)
{
    return c == ' ' || c == '\t';
}

static inline bool raw_text_equal(struct text a, struct text b)
{
    return a.n == b.n && memcmp(a.s, b.s, a.n) == 0;
}

static inline struct text raw_text_of(const char *s)
{
    return (struct text){s, strlen(s)};
}

static inline bool raw_text_begins_with(const char *s, const char *beginning)
{
    return !strncmp(s, beginning, strlen(beginning));
}

static inline bool raw_text_ends_with(const char *s, const char *end)
{
    size_t n = strlen(s), n_end = strlen(end);
    return n >= n_end && !strcmp(s + n - n_end, end);
}

static inline bool raw_text_is_ascii(struct text t)
{
    size_t i = 0;
    uint64_t words[4], all = 0;
    for (; i + sizeof words <= t.n; i += sizeof words) {
        memcpy(words, t.s + i, sizeof words);
        all |= words[0] | words[1] | words[2] | words[3];
    }
    for (; i + sizeof *words <= t.n; i += sizeof *words) {
        memcpy(words, t.s + i, sizeof *words);
        all |= words[0];
    }
    for (; i < t.n; i++) all |= (unsigned char)t.s[i];
    return !(all & UINT64_C(0x8080808080808080));
}

/* Without blanks (space, tab) at both ends. */
struct text raw_text_trim(struct text t);
/* Well-formed UTF-8: no over-long forms, no surrogates. */
bool raw_text_is_utf8(struct text t);
/* Bytes of the UTF-8 character at the start of t, 0 when it is none. */
size_t raw_text_character(struct text t);

/* A printable form for messages: other bytes as \xHH, cut to about `columns`
 * characters with "..." behind. Always ends with 0. */
void raw_text_print(struct text t, size_t columns, char *out, size_t size);

#endif
