/* Splits and checks `command`. No shell runs it, so a file name can never be executed as code;
 * the checks refuse configurations that expect a shell. */
#include "common/config/check/command.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "common/config/config.h"

enum { MAX_SHOWN = 40 };

/* ---- splitting a string into arguments ---- */

struct argument_lexer {
    const char *at;
    char *to;  /* the argument being read */
    char bad;  /* an unquoted character that needs a shell, such as |, if one was found */
    bool open; /* a quote is not closed */
};

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* Copies up to the closing quote and skips it. */
static void read_quoted(struct argument_lexer *s, char quote)
{
    for (; *s->at && *s->at != quote; s->at++) {
        bool escape = quote == '"' && *s->at == '\\' && (s->at[1] == '"' || s->at[1] == '\\');
        s->at += escape;
        *s->to++ = *s->at;
    }
    s->open = !*s->at;
    s->at += !s->open;
}

static void read_argument(struct argument_lexer *s)
{
    while (*s->at && !is_space(*s->at) && !s->open && !s->bad) {
        char c = *s->at++;
        if (c == '\'' || c == '"')
            read_quoted(s, c);
        else if (c == '\\' && *s->at)
            *s->to++ = *s->at++;
        else if (strchr("|&;<>$`", c))
            s->bad = c;
        else
            *s->to++ = c;
    }
    *s->to++ = '\0';
}

enum status command_split(struct arena *a, const char *text, struct origin at, const char *key, struct list_cfg *out,
                          struct error *err)
{
    size_t n = strlen(text);
    const char **v = arena_take(a, n / 2 + 2, sizeof *v);
    struct argument_lexer s = {.at = text, .to = arena_take(a, n + 2, 1)};
    if (!v || !s.to) return config_no_memory(err);
    *out = (struct list_cfg){v, 0, at};
    while (!s.open && !s.bad) {
        while (is_space(*s.at)) s.at++;
        if (!*s.at) return ST_OK;
        v[out->n++] = s.to;
        read_argument(&s);
    }
    if (s.open) return config_fail(err, at, "%s: a quote is not closed", key);
    config_fail(err, at, "%s: '%c' is shell syntax, but the command is not run by a shell", key, s.bad);
    return error_hint(err, ST_USAGE,
                      "quote it if it is part of an argument, or run a shell explicitly: "
                      "[sh, -c, 'zcat \"$1\" | sort', sh, \"{file}\"]");
}

/* ---- {file} ---- */

bool source_command_takes_file(const struct source_cfg *source)
{
    for (size_t i = 0; i < source->command.n; i++)
        if (strstr(source->command.v[i], COMMAND_FILE)) return true;
    return false;
}

bool source_is_command(const struct source_cfg *source)
{
    return source->command.n && source->files.n == 1 && !strcmp(source->files.v[0], SOURCE_STREAM) &&
           !source_command_takes_file(source);
}

static bool is_shell(const char *program)
{
    static const char *const shells[] = {"sh", "bash", "dash", "ash", "zsh", "ksh", "fish"};
    const char *slash = strrchr(program, '/');
    const char *name = slash ? slash + 1 : program;
    for (size_t i = 0; i < sizeof shells / sizeof *shells; i++)
        if (!strcmp(name, shells[i])) return true;
    return false;
}

/* True when argument i is the script of a shell, that is, it follows -c or -lc. */
static bool is_script(const struct list_cfg *command, size_t i)
{
    const char *before = i ? command->v[i - 1] : "";
    bool shell = false;
    for (size_t k = 0; k < i; k++) shell |= is_shell(command->v[k]);
    return shell && before[0] == '-' && before[1] != '-' && before[strlen(before) - 1] == 'c';
}

/* Whether the placeholder {file} is a whole argument, or ends one like --input={file}. Inside the text of an awk or
 * Python program, a file name would be run as code. */
static bool is_argument(const char *text)
{
    const char *found = strstr(text, COMMAND_FILE);
    assert(found);
    for (const char *c = text; c < found; c++)
        if (!isalnum((unsigned char)*c) && !strchr("-_=:@,./+", *c)) return false;
    return !found[strlen(COMMAND_FILE)];
}

enum status command_check(const struct source_cfg *source, const char *name, struct error *err)
{
    const struct list_cfg *command = &source->command;
    if (!command->n || !source->files.n) return ST_OK;
    if (!command->v[0][0]) return config_fail(err, command->at, "%s: the command's program name is empty", name);
    for (size_t i = 0; i < command->n; i++) {
        const char *text = command->v[i];
        if (!strstr(text, COMMAND_FILE) || (i && is_argument(text) && !is_script(command, i))) continue;
        config_fail(err, command->at, "%s: command: " COMMAND_FILE " cannot be embedded in '%.*s'", name, MAX_SHOWN,
                    text);
        return error_hint(err, ST_USAGE,
                          "write " COMMAND_FILE " as an argument of its own, or as in --input=" COMMAND_FILE
                          "; pass it to a shell script as $1: [sh, -c, 'zcat \"$1\" | sort', sh, \"" COMMAND_FILE
                          "\"]");
    }
    if (source_command_takes_file(source) || source_is_command(source)) return ST_OK;
    config_fail(err, command->at, "%s: the command has no " COMMAND_FILE ", so it cannot read the files", name);
    return error_hint(err, ST_USAGE,
                      "add \"" COMMAND_FILE "\" where the file name belongs, or set `command: []` "
                      "next to `files` to read them directly");
}
