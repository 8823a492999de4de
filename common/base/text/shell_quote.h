/* Quotes words for commands that a user can paste into a shell. */
#ifndef MTPS_BASE_TEXT_SHELL_QUOTE_H
#define MTPS_BASE_TEXT_SHELL_QUOTE_H

#include "common/base/containers/buffer.h"

/* Appends the word, in quotes if a shell needs them. */
void shell_quote(struct buffer *b, const char *word);

/* A quoted word as an argument of a message: shell_word(path).text lasts until the statement ends. A word that is
 * too long for a message becomes "...". */
struct shell_word {
    char text[1024];
};
struct shell_word shell_word(const char *word);

/* Like shell_word(), for a word that is put together as by printf. */
struct shell_word shell_wordf(const char *format, ...) PRINTF_LIKE(1, 2);

#endif
