#include "cli/hints/shell_command.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/base/text/shell_quote.h"
#include "common/config/settings.h"

void shell_put_word(struct buffer *b, const char *word)
{
    buffer_puts(b, " ");
    shell_quote(b, word);
}

void shell_put_set(struct buffer *b, const char *key, const char *value)
{
    char *assignment = mem_array(settings_assign_bytes(key, value), 1);
    b->failed |= !assignment;
    if (!assignment) return;
    settings_assign_text(key, value, assignment);
    buffer_puts(b, " --set");
    shell_put_word(b, assignment);
    mem_free(assignment);
}

void shell_put_typed(struct buffer *b, const struct typed_command *c, const char *old, const char *replacement)
{
    buffer_puts(b, c->argv[0]);
    for (int i = 1; i < c->argc; i++) {
        const char *word = c->argv[i];
        if (old && word + strlen(word) == old + strlen(old)) {
            buffer_printf(b, " %.*s", (int)(old - word), word); /* keeps a prefix such as --ckpt= */
            shell_quote(b, replacement);
        } else if (strcmp(word, "--") != 0) { /* drops "--", since options may be appended */
            shell_put_word(b, word);
        }
    }
    if (c->more) buffer_puts(b, c->more);
}

enum status shell_hint(struct error *err, const char *purpose, struct buffer *command)
{
    static const char link[] = ", run: ";
    if (!command->failed && strlen(purpose) + sizeof link + command->n <= sizeof err->hint)
        error_hint(err, ST_USAGE, "%s%s%s", purpose, link, command->text);
    buffer_close(command);
    return ST_USAGE;
}
