#include "data/raw/format/json_datum.h"

#include <float.h>
#include <stdlib.h>

#include "common/base/text/utf8.h"

/* Whether the number has no exponent, and a fraction with more digits than a double keeps. */
static bool is_long_fraction(struct text t)
{
    const char *point = t.n > DBL_DIG + 1 ? memchr(t.s, '.', t.n) : NULL;
    if (!point || memchr(t.s, 'e', t.n) || memchr(t.s, 'E', t.n)) return false;
    for (const char *c = point + 1; c < t.s + t.n; c++)
        if (*c != '0') return true;
    return false;
}

/* Makes a datum of a JSON number. It keeps its digits, since an id may have more than a double. */
static struct datum number_of(const struct json_reading *how, struct text t)
{
    static const struct values_cfg point = {.reading = READ_NORMALIZED, .typed = true};
    char buf[VALUES_ID];
    struct value v;
    if (values_digits(t, &v.i)) return (struct datum){DATUM_INT, .i = v.i};
    if (t.s[t.n - 1] > '9') return (struct datum){DATUM_TEXT, t.n, .s = t.s}; /* NaN or Infinity */
    if (values_normalized(how->values) && how->values->typed) {
        if (how->has_ids && is_long_fraction(t) && text_number(t, &v)) return datum_of_real(v.f);
        t = values_typed_number(&point, t, buf);
        if (t.s == buf) t.s = arena_strndup(how->arena, buf, t.n);
    }
    return (struct datum){t.s ? DATUM_NUMERAL : DATUM_MISSING, t.n, .s = t.s};
}

static struct datum entry_of(const struct json_reading *how, struct jsonin *r, struct text key)
{
    struct datum *entry = arena_take(how->arena, 2, sizeof *entry), value = json_datum(how, r);
    if (!entry) return (struct datum){DATUM_MISSING};
    entry[0] = datum_of_text(how->values, key, how->arena);
    entry[1] = value;
    return (struct datum){DATUM_LIST, 2, .items = entry};
}

/* Reads an item of a list. With data.values: as_written, an inner list stays the text that it is. */
static struct datum item_of(const struct json_reading *how, struct jsonin *r)
{
    if (jsonin_peek(r) < JSONIN_ARRAY || values_normalized(how->values)) return json_datum(how, r);
    const size_t from = r->at;
    jsonin_skip(r);
    return (struct datum){DATUM_TEXT, r->at - from, .s = r->text + from};
}

static struct datum list_of(const struct json_reading *how, struct jsonin *r, bool is_map)
{
    struct datum *items = NULL;
    size_t n = 0, capacity = 0;
    struct text key;
    (is_map ? jsonin_object : jsonin_array)(r);
    while (is_map ? jsonin_key(r, &key) : jsonin_item(r)) {
        const struct datum item = is_map ? entry_of(how, r, key) : item_of(how, r);
        if (n == capacity) {
            struct datum *more = arena_take(how->arena, capacity = 4 * n + 4, sizeof *more);
            items = more && items ? memcpy(more, items, n * sizeof *more) : more;
        }
        if (items) items[n++] = item;
    }
    if (r->why || how->arena->failed_bytes) return (struct datum){DATUM_MISSING};
    return (struct datum){is_map ? DATUM_MAP : DATUM_LIST, n, .items = items};
}

struct datum json_datum(const struct json_reading *how, struct jsonin *r)
{
    const enum jsonin_kind kind = jsonin_peek(r);
    struct jsonin_number number;
    struct text t;
    bool truth;
    if (kind == JSONIN_ARRAY || kind == JSONIN_OBJECT) return list_of(how, r, kind == JSONIN_OBJECT);
    if (kind == JSONIN_NUMBER && jsonin_number(r, &number)) return number_of(how, number.digits);
    if (kind == JSONIN_STRING && jsonin_string(r, &t)) return datum_of_text(how->values, t, how->arena);
    if (kind == JSONIN_BOOL && jsonin_bool(r, &truth)) return (struct datum){DATUM_BOOL, .i = truth};
    jsonin_skip(r);
    return (struct datum){DATUM_MISSING};
}

/* Appends the escape at `s`, as UTF-8 if it is a letter beyond ASCII. Returns its length. */
static size_t put_escape(const char *s, struct buffer *out)
{
    char bytes[5] = "0";
    if (s[1] == 'u') memcpy(bytes, s + 2, 4);
    const uint32_t code = (uint32_t)strtoul(bytes, NULL, 16);
    const bool is_letter = code >= 0x80 && (code < 0xd800 || code >= 0xe000);
    buffer_add(out, is_letter ? bytes : s, is_letter ? utf8_put(code, bytes) : 2);
    return is_letter ? strlen("\\u0000") : 2;
}

struct datum json_datum_as_written(const struct json_reading *how, struct text json, struct buffer *room)
{
    const char *copied = json.s, *end = json.s + json.n;
    bool is_in_string = false;
    buffer_clear(room);
    for (const char *at = json.s; how->values->typed && at < end;) {
        const bool is_number = !is_in_string && (*at == '-' || (*at >= '0' && *at <= '9'));
        is_in_string ^= *at == '"';
        if (!is_number && *at != '\\') {
            at++;
            continue;
        }
        buffer_add(room, copied, (size_t)(at - copied));
        const size_t n = is_number ? strspn(at, "0123456789.eE+-") : put_escape(at, room);
        if (is_number) {
            char buf[VALUES_ID];
            const struct datum number = number_of(how, (struct text){at, n});
            const struct text t = datum_text(how->values, &number, buf);
            if (t.s) buffer_add(room, t.s, t.n);
        }
        copied = at += n;
    }
    buffer_add(room, copied, (size_t)(end - copied));
    return datum_of_text(how->values, (struct text){room->text, room->n}, how->arena);
}
