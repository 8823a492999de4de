#include "cli/init/write/guess_text.h"

#include <string.h>

#include "common/base/text/raw_text.h"
#include "common/config/tree/yaml_quote.h"

size_t text_column(const struct buffer *b)
{
    size_t n = 0;
    while (n < b->n && b->text[b->n - n - 1] != '\n') n++;
    return n;
}

void text_scalar(struct buffer *b, const char *text)
{
    yaml_put_text(b, text, YAML_WITH_VARIABLES);
}

void text_entry(struct buffer *b, const char *before, const char *text, const char *after)
{
    buffer_puts(b, before);
    text_scalar(b, text);
    buffer_puts(b, after);
}

void text_list(struct buffer *b, const char *before, const struct list_cfg *list,
               size_t indent, const char *after)
{
    buffer_printf(b, "%s[", before);
    for (size_t i = 0; i < list->n; i++) {
        struct buffer one = {0};
        text_scalar(&one, list->v[i]);
        b->failed |= one.failed;
        if (i && text_column(b) + 2 + one.n + 2 > TEXT_WIDTH)
            buffer_printf(b, ",\n%*s", (int)indent, "");
        else if (i)
            buffer_puts(b, ", ");
        buffer_add(b, one.text ? one.text : "", one.n);
        buffer_close(&one);
    }
    buffer_printf(b, "]%s", after);
}

static void add_clean(struct buffer *b, struct text t)
{
    while (t.n) {
        size_t n = raw_text_character(t);
        bool shown = n && (unsigned char)t.s[0] >= ' ' && t.s[0] != 0x7f;
        buffer_add(b, shown ? t.s : "?", shown ? n : 1);
        t.s += n ? n : 1;
        t.n -= n ? n : 1;
    }
}

void text_clean(struct buffer *b, const char *text)
{
    add_clean(b, raw_text_of(text));
}

void text_comment(struct buffer *b, size_t indent, const char *fmt, ...)
{
    struct buffer words = {0};
    va_list args;
    va_start(args, fmt);
    buffer_vprintf(&words, fmt, args);
    va_end(args);
    b->failed |= words.failed;
    const char *text = words.n ? words.text : "";
    size_t column = 0;
    while (*text) {
        size_t n = strcspn(text, " ");
        if (!column || column + 1 + n > TEXT_WIDTH) {
            buffer_printf(b, "%s%*s#", column ? "\n" : "", (int)indent, "");
            column = indent + 1;
        }
        buffer_puts(b, " ");
        add_clean(b, (struct text){text, n});
        column += 1 + n;
        text += n;
        while (*text == ' ') text++;
    }
    buffer_puts(b, "\n");
    buffer_close(&words);
}
