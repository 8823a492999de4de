/* Unicode composition, so that texts that look the same are the same id. */
#include <assert.h>
#include <string.h>

#include "common/base/text/utf8.h"
#include "data/feature/values/compose_table.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* Constants for composing Hangul syllables, which are computed from their parts and so need no table. */
enum { SYLLABLE = 0xac00, LEAD = 0x1100, VOWEL = 0x1161, TAIL = 0x11a7, LEADS = 19, VOWELS = 21, TAILS = 28 };

static uint32_t code_point(const char *s, size_t n)
{
    const unsigned char *b = (const unsigned char *)s;
    if (n == 2) return (uint32_t)(b[0] & 0x1f) << 6 | (b[1] & 0x3f);
    if (n == 3) return (uint32_t)(b[0] & 0x0f) << 12 | (uint32_t)(b[1] & 0x3f) << 6 | (b[2] & 0x3f);
    if (n == 4)
        return (uint32_t)(b[0] & 0x07) << 18 | (uint32_t)(b[1] & 0x3f) << 12 | (uint32_t)(b[2] & 0x3f) << 6 |
               (b[3] & 0x3f);
    return b[0];
}

/* Returns the character that a letter and a combining mark compose to, or 0. */
static uint32_t compose(uint32_t letter, uint32_t mark)
{
    uint32_t lead = letter - LEAD, vowel = mark - VOWEL, syllable = letter - SYLLABLE, tail = mark - TAIL;
    if (lead < LEADS && vowel < VOWELS) return SYLLABLE + (lead * VOWELS + vowel) * TAILS;
    if (syllable < LEADS * VOWELS * TAILS && syllable % TAILS == 0 && tail > 0 && tail < TAILS) return letter + tail;
    size_t low = 0, high = sizeof compositions / sizeof *compositions;
    while (low < high) {
        size_t middle = (low + high) / 2;
        const struct composition *c = &compositions[middle];
        if (c->mark == mark && c->letter == letter) return c->whole;
        if (c->mark < mark || (c->mark == mark && c->letter < letter))
            low = middle + 1;
        else
            high = middle;
    }
    return 0;
}

/* Maps full-width letters, digits and punctuation to ASCII. */
static uint32_t plain_width(uint32_t code)
{
    if (code >= 0xff01 && code <= 0xff5e) return code - 0xfee0;
    return code == 0x3000 ? ' ' : code;
}

size_t values_compose(char *s, size_t n)
{
    size_t out = 0, last = 0;
    uint32_t letter = 0;
    for (size_t at = 0, bytes; at < n; at += bytes) {
        bytes = raw_text_character((struct text){s + at, n - at});
        if (!bytes) { /* invalid UTF-8 is copied */
            bytes = 1;
            letter = 0;
            s[out++] = s[at];
            continue;
        }
        uint32_t code = plain_width(code_point(s + at, bytes)), whole = letter ? compose(letter, code) : 0;
        if (whole)
            out = last;
        else
            last = out;
        letter = whole ? whole : code;
        out += utf8_put(letter, s + out);
    }
    assert(out <= n);
    return out;
}
