#include "common/base/text/shell_quote.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void shell_quote(struct buffer *b, const char *word)
{
    const char *quote = *word ? "" : "'";
    for (const char *c = word; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("_-./=,:", *c)) quote = "'";
    buffer_puts(b, quote);
    for (const char *c = word; *c; c++)
        if (*c == '\'')
            buffer_puts(b, "'\\''");
        else
            buffer_add(b, c, 1);
    buffer_puts(b, quote);
}

struct shell_word shell_word(const char *word)
{
    struct shell_word quoted = {"..."};
    struct buffer b = {0};
    shell_quote(&b, word);
    if (!b.failed && b.n < sizeof quoted.text) memcpy(quoted.text, b.text, b.n + 1);
    buffer_close(&b);
    return quoted;
}

struct shell_word shell_wordf(const char *format, ...)
{
    struct shell_word plain;
    va_list args;
    va_start(args, format);
    const int n = vsnprintf(plain.text, sizeof plain.text, format, args);
    va_end(args);
    return shell_word(n >= 0 && (size_t)n < sizeof plain.text ? plain.text : "...");
}
