/* Quotes words for commands that a user can paste into a shell. */
#ifndef MTPS_BASE_TEXT_SHELL_QUOTE_H
#define MTPS_BASE_TEXT_SHELL_QUOTE_H

#include "common/base/containers/buffer.h"

/* Appends the word, in quotes if a shell needs them. */
void shell_quote(struct buffer *b, const char *word);

#endif
