/* Splits lists, in the forms in which programs write them, into items. */
#include <assert.h>
#include <string.h>

#include "common/base/text/utf8.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

static bool is_space(char c)
{
    return (unsigned char)c <= ' ';
}

/* Chooses the separator of unquoted items in brackets: `split` if it occurs, spaces
 * (NULL) for numbers as numpy prints them, else a comma. */
static const char *separator_inside(struct text t, const char *split)
{
    bool has_split = split && memmem(t.s, t.n, split, strlen(split)), numbers = true;
    if (has_split && split[strspn(split, " \t")]) return split;
    for (size_t i = 0; i < t.n; i++) numbers &= is_space(t.s[i]) || strchr("0123456789.+-eE", t.s[i]);
    if (numbers) return NULL;
    return has_split && !memchr(t.s, ',', t.n) ? split : ",";
}

/* Whether the text is a list in brackets. Parentheses and braces also enclose ordinary texts, so these need more
 * evidence. */
static bool is_enclosed(struct text t)
{
    char first = t.s[0], last = t.s[t.n - 1], next = t.s[1];
    if (first == '[') return last == ']';
    bool item = next == '\'' || next == '"' || (next >= '0' && next <= '9');
    if (first == '(') return last == ')' && item;
    return first == '{' && last == '}' && !memchr(t.s, ':', t.n);
}

struct values_items values_items(struct text t, const char *split)
{
    t = values_trim(t);
    if (t.n < 2 || !is_enclosed(t)) return (struct values_items){.rest = t, .split = split};
    t = values_trim((struct text){t.s + 1, t.n - 2});
    return (struct values_items){.rest = t, .split = separator_inside(t, split), .quotes = true};
}

static bool is_open_bracket(char c)
{
    return c == '[' || c == '(';
}

struct values_items values_pairs(struct text t, const char *split, const char *pair)
{
    assert(pair);
    t = values_trim(t);
    if (t.n < 2) return values_items(t, split);
    char first = t.s[0], last = t.s[t.n - 1];
    struct text inside = values_trim((struct text){t.s + 1, t.n - 2});
    bool list = (first == '[' && last == ']') || (first == '(' && last == ')');
    bool nested = list && inside.n && is_open_bracket(inside.s[0]);
    if (!nested && (first != '{' || last != '}')) return values_items(t, split);
    return (struct values_items){.rest = inside, .pair = pair, .quotes = true, .nested = nested};
}

/* ---- items in quotes ---- */

static bool parse_hex(const char *s, size_t n, size_t digits, uint32_t *out)
{
    *out = 0;
    for (size_t i = 0; i < digits; i++) {
        char c = i < n ? s[i] : '\0', low = (char)(c | 0x20);
        if (c >= '0' && c <= '9')
            *out = *out << 4 | (uint32_t)(c - '0');
        else if (low >= 'a' && low <= 'f')
            *out = *out << 4 | (uint32_t)(low - 'a' + 10);
        else
            return false;
    }
    return true;
}

/* Decodes the escape sequence that follows a backslash and returns its length. The
 * output is never longer than the input. */
static size_t unescape(const char *s, size_t n, char *buffer, size_t *used)
{
    assert(n > 0);
    static const char from[] = "nrtbf0", to[] = "\n\r\t\b\f";
    uint32_t c, low;
    size_t digits = s[0] == 'u' ? 4 : s[0] == 'x' ? 2 : s[0] == 'U' ? 8 : 0;
    if (digits && parse_hex(s + 1, n - 1, digits, &c) && c < 0x110000) {
        size_t bytes = 1 + digits;
        bool pair = c >= 0xd800 && c < 0xdc00 && n > bytes + 1 && s[bytes] == '\\' && s[bytes + 1] == 'u' &&
                    parse_hex(s + bytes + 2, n - bytes - 2, 4, &low) && low >= 0xdc00 && low < 0xe000;
        if (pair) c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
        *used += utf8_put(c, buffer + *used);
        return pair ? bytes + 6 : bytes;
    }
    const char *known = s[0] ? strchr(from, s[0]) : NULL;
    buffer[(*used)++] = known ? to[known - from] : s[0];
    return 1;
}

/* Reads a quoted item. A doubled quote is one quote, as in SQL. */
static struct text next_quoted(struct values_items *i, char *buffer)
{
    const char *s = i->rest.s;
    char quote = s[0];
    size_t at = 1, from = i->used;
    while (at < i->rest.n) {
        if (s[at] == quote) {
            if (at + 1 >= i->rest.n || s[at + 1] != quote) break;
            at++;
        } else if (s[at] == '\\' && at + 1 < i->rest.n) {
            at += 1 + unescape(s + at + 1, i->rest.n - at - 1, buffer, &i->used);
            continue;
        }
        buffer[i->used++] = s[at++];
    }
    at += at < i->rest.n;
    i->rest.s += at;
    i->rest.n -= at;
    while (i->rest.n && (is_space(i->rest.s[0]) || i->rest.s[0] == ',')) i->rest.s++, i->rest.n--;
    return (struct text){buffer + from, i->used - from};
}

/* ---- pairs ---- */

static void skip(struct values_items *i, char separator)
{
    while (i->rest.n && (is_space(i->rest.s[0]) || i->rest.s[0] == separator)) i->rest.s++, i->rest.n--;
}

/* Copies a key or a value, up to the next delimiter, into the buffer. */
static void read_key_or_value(struct values_items *i, const char *delimiters, char *buffer)
{
    skip(i, ',');
    if (i->rest.n && (i->rest.s[0] == '"' || i->rest.s[0] == '\'')) {
        next_quoted(i, buffer);
        return;
    }
    size_t n = 0;
    while (n < i->rest.n && (!i->rest.s[n] || !strchr(delimiters, i->rest.s[n]))) n++;
    struct text part = values_trim((struct text){i->rest.s, n});
    if (part.n) memcpy(buffer + i->used, part.s, part.n);
    i->used += part.n;
    i->rest.s += n;
    i->rest.n -= n;
}

static void put_pair_separator(struct values_items *i, char *buffer)
{
    memcpy(buffer + i->used, i->pair, strlen(i->pair));
    i->used += strlen(i->pair);
}

/* Reads an item such as ["a", 2] or ('a', 2), or one without a weight. */
static struct text nested_pair(struct values_items *i, char *buffer)
{
    size_t from = i->used;
    skip(i, ',');
    bool pair = i->rest.n && is_open_bracket(i->rest.s[0]);
    if (pair) i->rest.s++, i->rest.n--;
    read_key_or_value(i, pair ? ",])" : ",", buffer);
    if (pair) {
        put_pair_separator(i, buffer);
        read_key_or_value(i, "])", buffer);
        skip(i, ',');
        if (i->rest.n) i->rest.s++, i->rest.n--; /* the closing bracket */
    }
    skip(i, ',');
    return (struct text){buffer + from, i->used - from};
}

/* Reads the next entry of a text such as {"a": 2, "b": 1}, and returns it as an id with its weight. The result is
 * written into `buffer`. */
static struct text one_pair(struct values_items *i, char *buffer)
{
    size_t from = i->used;
    if (i->nested) return nested_pair(i, buffer);
    read_key_or_value(i, ":,", buffer);
    if (i->rest.n && i->rest.s[0] == ':') {
        i->rest.s++, i->rest.n--;
        put_pair_separator(i, buffer);
        read_key_or_value(i, ",", buffer);
    }
    skip(i, ',');
    return (struct text){buffer + from, i->used - from};
}

/* ---- unquoted items ---- */

static struct text next_unquoted(struct values_items *i)
{
    struct text t = i->rest;
    size_t width = i->split ? strlen(i->split) : 1;
    const char *hit = i->split ? memmem(t.s, t.n, i->split, width) : NULL;
    if (!i->split)
        for (size_t k = 0; !hit && k < t.n; k++)
            if (is_space(t.s[k])) hit = t.s + k;
    size_t n = hit ? (size_t)(hit - t.s) : t.n, used = hit ? n + width : n;
    i->rest.s += used;
    i->rest.n -= used;
    return (struct text){t.s, n};
}

bool values_next(struct values_items *i, char *buffer, struct text *item)
{
    while (i->rest.n) {
        while (i->quotes && i->rest.n && is_space(i->rest.s[0])) i->rest.s++, i->rest.n--;
        if (!i->rest.n) return false;
        bool quote = i->quotes && (i->rest.s[0] == '"' || i->rest.s[0] == '\'');
        *item = i->pair ? one_pair(i, buffer) : quote ? next_quoted(i, buffer) : next_unquoted(i);
        *item = values_trim(*item);
        if (!values_missing(*item)) return true;
    }
    return false;
}
