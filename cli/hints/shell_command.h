/* Builds commands that a user can paste into a shell. */
#ifndef MTPS_CLI_HINTS_SHELL_COMMAND_H
#define MTPS_CLI_HINTS_SHELL_COMMAND_H

#include "common/base/containers/buffer.h"

/* A command's own arguments. argv[0] is its name, such as "mtps eval". */
struct typed_command {
    int argc;
    char **argv;
    const char *more; /* options to append, as shell_put_set() writes them; or NULL */
};

/* Appends a space and the word, in quotes if a shell needs them. */
void shell_put_word(struct buffer *b, const char *word);
/* Appends --set KEY=VALUE, where the value is any text. */
void shell_put_set(struct buffer *b, const char *key, const char *value);
/* Appends the command line that the user has typed, optionally with one option's value changed. `old` points to that
 * value within c->argv, or is NULL, and `replacement` is written in its place. */
void shell_put_typed(struct buffer *b, const struct typed_command *c, const char *old, const char *replacement);

/* Replaces the hint with "PURPOSE, run: COMMAND", unless that would be cut off. Closes the
 * buffer, and gives ST_USAGE. */
enum status shell_hint(struct error *err, const char *purpose, struct buffer *command);

#endif
