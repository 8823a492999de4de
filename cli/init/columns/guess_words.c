#include "cli/init/columns/guess_words.h"

#include <ctype.h>
#include <string.h>

enum letter { OTHER, LETTER, CAPITAL, DIGIT };

static enum letter kind_of(char c)
{
    if (isdigit((unsigned char)c)) return DIGIT;
    if (isupper((unsigned char)c)) return CAPITAL;
    return isalpha((unsigned char)c) ? LETTER : OTHER;
}

/* Whether a new word of a name begins at the character c, which follows `before`. */
static bool begins(char before, char c)
{
    if (kind_of(c) == DIGIT) return kind_of(before) != DIGIT;
    if (kind_of(before) == DIGIT || kind_of(before) == OTHER) return true;
    return kind_of(c) == CAPITAL && kind_of(before) == LETTER;
}

void words_split(const char *name, struct words *w)
{
    memset(w, 0, sizeof *w);
    size_t at = 0, joined = 0;
    char before = '_';
    for (const char *c = name; *c; before = *c++) {
        if (kind_of(*c) == OTHER) continue;
        if (begins(before, *c)) {
            if (w->n == MAX_WORDS) return;
            w->n++;
            at = 0;
        }
        char low = (char)tolower((unsigned char)*c);
        if (at + 1 < MAX_WORD) w->v[w->n - 1][at++] = low;
        if (joined + 1 < sizeof w->joined) w->joined[joined++] = low;
    }
}

bool word_is_one_of(const char *word, const char *const *list)
{
    for (; *list; list++)
        if (!strcmp(word, *list)) return true;
    return false;
}
