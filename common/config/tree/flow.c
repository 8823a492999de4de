#include "common/config/tree/flow.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text/json_quote.h"
#include "common/base/text/utf8.h"
#include "common/config/tree/yaml_quote.h"

/* Keys of a mapping are compared with those before: 6,000 in one mapping. */
enum { MAX_COMPARED = 20000000 };
/* A long text may have more comparisons and nodes, in proportion to its bytes. A tensor in a bundle's
 * header has 6 nodes in 50 bytes or more. */
enum { COMPARED_PER_BYTE = 4, BYTES_PER_NODE = 8 };

struct flow {
    struct arena *arena;
    const char *text, *name;
    size_t n, at, n_nodes;
    size_t n_compared; /* keys, to find those that stand twice */
    struct error *err;
};

static enum status fail(struct flow *f, const char *what)
{
    return error_set(f->err, ST_USAGE, "%s: byte %zu: %s", f->name, f->at, what);
}

static enum status no_memory(struct flow *f)
{
    return mem_error(f->err, f->name, f->n);
}

static void skip_blanks(struct flow *f)
{
    while (f->at < f->n && strchr(" \t\r\n", f->text[f->at]) && f->text[f->at]) f->at++;
}

static bool is_next(struct flow *f, char c)
{
    skip_blanks(f);
    return f->at < f->n && f->text[f->at] == c;
}

static struct origin origin_of(const struct flow *f)
{
    return (struct origin){f->name, 0, 0};
}

/* ---- strings ---- */

static bool hex(struct flow *f, size_t digits, unsigned *out)
{
    *out = 0;
    for (size_t i = 0; i < digits; i++, f->at++) {
        if (f->at >= f->n || !isxdigit((unsigned char)f->text[f->at])) return false;
        char c = f->text[f->at];
        *out = *out << 4 | (unsigned)(c <= '9' ? c - '0' : (c | 32) - 'a' + 10);
    }
    return true;
}

/* Behind \u: four digits, or a pair of surrogates. */
static enum status unicode(struct flow *f, char *out, size_t *n)
{
    unsigned c, low;
    if (!hex(f, 4, &c)) return fail(f, "expected four hexadecimal digits after \\u");
    if (c >= 0xd800 && c < 0xe000) {
        bool pair = c < 0xdc00 && f->at + 2 <= f->n && !memcmp(f->text + f->at, "\\u", 2);
        if (pair) f->at += 2;
        if (!pair || !hex(f, 4, &low) || low < 0xdc00 || low > 0xdfff)
            return fail(f, "a \\u escape has an incomplete surrogate pair");
        c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
    }
    if (!c) return fail(f, "a string contains a NUL character");
    *n = utf8_put(c, out);
    return ST_OK;
}

static enum status escape(struct flow *f, char *out, size_t *n)
{
    static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";
    char c = f->at < f->n ? f->text[f->at++] : '\0';
    const char *known = c ? strchr(from, c) : NULL;
    *n = 1;
    if (c == 'u') return unicode(f, out, n);
    if (c == 'x') {
        unsigned byte;
        if (!hex(f, 2, &byte) || !byte) return fail(f, "expected two hexadecimal digits after \\x");
        out[0] = (char)byte;
        return ST_OK;
    }
    if (!known) return fail(f, "unknown escape sequence");
    out[0] = to[known - from];
    return ST_OK;
}

static size_t string_bytes(const struct flow *f)
{
    size_t end = f->at;
    while (end < f->n && f->text[end] != '"') end += f->text[end] == '\\' ? 2 : 1;
    return end - f->at;
}

static enum status quoted(struct flow *f, struct node **out)
{
    f->at++;
    /* What an escape stands for is never longer than the escape. */
    char *text = arena_take(f->arena, string_bytes(f) + 4, 1);
    if (!text) return no_memory(f);
    size_t n = 0;
    for (;;) {
        if (f->at >= f->n) return fail(f, "a quoted string is not closed");
        char c = f->text[f->at++];
        if (c == '"') break;
        if (!c) return fail(f, "a string contains a NUL character");
        size_t more = 1;
        if (c == '\\')
            TRY(escape(f, text + n, &more));
        else
            text[n] = c;
        n += more;
    }
    *out = arena_take(f->arena, 1, sizeof **out);
    if (!*out) return no_memory(f);
    **out = (struct node){.kind = NODE_SCALAR, .text = text, .at = origin_of(f)};
    return ST_OK;
}

/* ---- values ---- */

static enum status word(struct flow *f, bool key, struct node **out)
{
    size_t first = f->at;
    while (f->at < f->n && f->text[f->at] && !strchr(",[]{}\"\n", f->text[f->at]) &&
           !(key && f->text[f->at] == ':'))
        f->at++;
    size_t n = f->at - first;
    while (n && isspace((unsigned char)f->text[first + n - 1])) n--;
    if (!n) return fail(f, "a value is expected");
    *out = node_scalar(f->arena, f->text + first, n, true, origin_of(f));
    return *out ? ST_OK : no_memory(f);
}

static enum status value(struct flow *f, size_t depth, struct node **out);

static enum status member(struct flow *f, size_t depth, struct node *map)
{
    struct node *key, *item;
    TRY(is_next(f, '"') ? quoted(f, &key) : word(f, true, &key));
    if (!is_next(f, ':')) return fail(f, "':' is expected");
    f->at++;
    f->n_compared += map->n;
    if (f->n_compared > MAX_COMPARED + COMPARED_PER_BYTE * f->n) return fail(f, "too many keys");
    if (node_find(map, key->text) < map->n) return fail(f, "a key is given twice");
    TRY(value(f, depth, &item));
    return node_append(f->arena, map, key, item) ? ST_OK : no_memory(f);
}

static enum status element(struct flow *f, size_t depth, struct node *list)
{
    struct node *item;
    TRY(value(f, depth, &item));
    return node_append(f->arena, list, NULL, item) ? ST_OK : no_memory(f);
}

static enum status collection(struct flow *f, size_t depth, struct node **out)
{
    bool map = f->text[f->at++] == '{';
    char end = map ? '}' : ']';
    *out = map ? node_map(f->arena, origin_of(f)) : node_list(f->arena, origin_of(f));
    if (!*out) return no_memory(f);
    if (is_next(f, end)) {
        f->at++;
        return ST_OK;
    }
    for (;;) {
        TRY(map ? member(f, depth, *out) : element(f, depth, *out));
        if (is_next(f, end)) {
            f->at++;
            return ST_OK;
        }
        if (!is_next(f, ',')) return fail(f, map ? "',' or '}' is expected" : "',' or ']' is expected");
        f->at++;
    }
}

static enum status value(struct flow *f, size_t depth, struct node **out)
{
    skip_blanks(f);
    if (f->at >= f->n) return fail(f, "a value is expected");
    if (++f->n_nodes > FLOW_MAX_NODES && f->n_nodes > f->n / BYTES_PER_NODE)
        return fail(f, "too many values for a text of this size");
    char c = f->text[f->at];
    if (c == '"') return quoted(f, out);
    if (c != '[' && c != '{') return word(f, false, out);
    if (depth == FLOW_MAX_DEPTH) return fail(f, "nested too deep; the limit is 24 levels");
    return collection(f, depth + 1, out);
}

enum status flow_parse(struct arena *a, const char *text, size_t n, const char *name,
                       struct node **out, struct error *err)
{
    struct flow f = {.arena = a, .text = text, .name = name, .n = n, .err = err};
    TRY(value(&f, 0, out));
    skip_blanks(&f);
    return f.at == n ? ST_OK : fail(&f, "unexpected text after the value");
}

/* ---- writing ---- */

static void put_bytes(void *out, const char *bytes, size_t n)
{
    buffer_add(out, bytes, n);
}

void flow_put_string(struct buffer *out, const char *text)
{
    json_quote((struct text){text, strlen(text)}, JSON_QUOTE_LOSSLESS, put_bytes, out);
}

static void put_scalar(struct buffer *out, const struct node *node)
{
    if (node_is_null(node) && !isalpha((unsigned char)*node->text))
        buffer_puts(out, "~");
    else
        yaml_put_node(out, node, YAML_LITERAL);
}

void flow_put(struct buffer *out, const struct node *node)
{
    if (node->kind == NODE_SCALAR) {
        put_scalar(out, node);
        return;
    }
    bool map = node->kind == NODE_MAP;
    buffer_puts(out, map ? "{" : "[");
    for (size_t i = 0; i < node->n; i++) {
        if (i) buffer_puts(out, ", ");
        if (map) {
            put_scalar(out, node->keys[i]);
            buffer_puts(out, ": ");
        }
        flow_put(out, node->items[i]);
    }
    buffer_puts(out, map ? "}" : "]");
}
