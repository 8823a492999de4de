#include "common/base/log_cause.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/containers/buffer.h"
#include "common/base/text/json_quote.h"

static void put_bytes(void *line, const char *bytes, size_t n)
{
    buffer_add(line, bytes, n);
}

static void put_member(struct buffer *line, const char *key, const char *value)
{
    buffer_printf(line, "%s\"%s\": ", line->n ? ", " : "{", key);
    json_quote((struct text){value, strlen(value)}, JSON_QUOTE_VALID, put_bytes, line);
}

/* Writes one JSON object as a line on stderr. `members` has keys and values in turn, and ends with NULL. */
static void write_line(const char *const *members)
{
    const char *form = getenv("MTPS_CAUSES");
    if (!form || strcmp(form, "json") != 0) return;
    struct buffer line = {0};
    for (; *members; members += 2) put_member(&line, members[0], members[1]);
    buffer_puts(&line, "}\n");
    /* A single write() keeps other ranks' output from breaking into the line. */
    UNUSED const ssize_t written = line.failed ? 0 : write(STDERR_FILENO, line.text, line.n);
    buffer_close(&line);
}

void log_cause_of_error(const struct error *err, const char *text)
{
    write_line((const char *[]){"cause", error_cause_name(err->cause), "subject", err->subject, "text", text, "hint",
                                err->hint, NULL});
}

void log_cause(const char *cause, const char *subject, const char *text)
{
    write_line((const char *[]){"cause", cause, "subject", subject, "text", text, NULL});
}

const char *log_remedy(const char *name, const char *text)
{
    write_line((const char *[]){"remedy", name, "text", text, NULL});
    return text;
}
