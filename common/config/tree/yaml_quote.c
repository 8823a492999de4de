#include "common/config/tree/yaml_quote.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

static bool starts_plain(const char *text)
{
    const unsigned char c = (unsigned char)text[0];
    if (c == '-' || c == '+' || c == '.') return isdigit((unsigned char)text[1]) || c == '.';
    return isalnum(c) || c == '_' || c == '/';
}

/* Accepts a cautious subset of what YAML lets stand without quotes, also inside []. */
static bool fits_plain(const char *text)
{
    if (!starts_plain(text) || text[strlen(text) - 1] == ' ') return false;
    for (const char *c = text; *c; c++)
        if (!isalnum((unsigned char)*c) && !strchr("_-+./% ", *c)) return false;
    return true;
}

static bool is_keyword(const char *text)
{
    static const char *const words[] = {"null", "true", "false", "yes", "no", "on", "off"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (!strcasecmp(text, words[i])) return true;
    return false;
}

static bool is_control(char c)
{
    return (unsigned char)c < ' ' || c == 0x7f;
}

/* Writes a text in quotes. Only double quotes can hold control characters. */
static void put_quoted(struct buffer *out, const char *text, char quote, enum yaml_place place)
{
    buffer_add(out, &quote, 1);
    for (const char *c = text; *c; c++) {
        if (quote == '\'' && *c == quote) buffer_puts(out, "'");
        if (quote == '"' && (*c == quote || *c == '\\')) buffer_puts(out, "\\");
        if (place == YAML_WITH_VARIABLES && c[0] == '$' && c[1] == '{') buffer_puts(out, "$");
        if (is_control(*c))
            buffer_printf(out, "\\x%02x", (unsigned)*c);
        else
            buffer_add(out, c, 1);
    }
    buffer_add(out, &quote, 1);
}

void yaml_put_node(struct buffer *out, const struct node *scalar, enum yaml_place place)
{
    if (scalar->plain && fits_plain(scalar->text))
        buffer_puts(out, scalar->text);
    else
        put_quoted(out, scalar->text, '"', place);
}

void yaml_put_text(struct buffer *out, const char *text, enum yaml_place place)
{
    if (fits_plain(text) && !strpbrk(text, "+% ") && !is_keyword(text)) {
        buffer_puts(out, text);
        return;
    }
    /* Single quotes keep an expression's double ones readable. */
    bool is_single = strchr(text, '"') != NULL;
    for (const char *c = text; *c; c++) is_single &= !is_control(*c);
    put_quoted(out, text, is_single ? '\'' : '"', place);
}
