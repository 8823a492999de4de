#include "data/feature/values/datum.h"

#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/calendar.h"

/* ---- texts and bytes ---- */

struct datum datum_of_text(const struct values_cfg *cfg, struct text t, struct arena *arena)
{
    char *copy = values_normalized(cfg) && values_may_compose(t) ? arena_strndup(arena, t.s, t.n) : NULL;
    if (copy) t = (struct text){copy, values_compose(copy, t.n)};
    return (struct datum){DATUM_TEXT, t.n, .s = t.s ? t.s : ""};
}

bool datum_is_binary(struct text t)
{
    return t.n && ((uint8_t)t.s[0] < ' ' || (uint8_t)t.s[t.n - 1] < ' ' || !raw_text_is_utf8(t));
}

struct datum datum_of_bytes(const struct values_cfg *cfg, struct text t, struct arena *arena)
{
    static const char hex[] = "0123456789ABCDEF";
    const bool trims = values_normalized(cfg);
    char *out = (trims ? datum_is_binary(t) : !raw_text_is_utf8(t)) ? arena_take(arena, t.n, 4) : NULL, *at = out;
    if (!out) return datum_of_text(cfg, t, arena);
    for (size_t i = 0; i < t.n; i++) {
        const uint8_t c = (uint8_t)t.s[i];
        const bool is_at_end = i == 0 || i + 1 == t.n;
        if (c == ' ' ? !trims || !is_at_end : c > ' ' && c < 0x7f && c != '\\')
            *at++ = (char)c;
        else
            at = mempcpy(at, (char[]){'\\', 'x', hex[c >> 4], hex[c & 15]}, 4);
    }
    return (struct datum){DATUM_TEXT, (size_t)(at - out), .s = out};
}

/* ---- the text of a single value ---- */

static struct text text_until(const char *begin, const char *end)
{
    return (struct text){begin, (size_t)(end - begin)};
}

/* Writes at least `least` digits, and `before` in front of them unless it is 0. */
static char *put_integer(char *at, char before, int64_t x, size_t least)
{
    char digits[20], *first = digits + sizeof digits;
    uint64_t left = x < 0 ? 0 - (uint64_t)x : (uint64_t)x;
    for (size_t n = 0; left || n < least; n++, left /= 10) *--first = (char)('0' + left % 10);
    if (before) *at++ = before;
    if (x < 0) *at++ = '-';
    return mempcpy(at, first, (size_t)(digits + sizeof digits - first));
}

static char *put_zeros(char *at, size_t n)
{
    return (char *)memset(at, '0', n) + n;
}

char *datum_put_scaled(char *at, struct text digits, int scale)
{
    if (scale <= 0) return put_zeros(mempcpy(at, digits.s, digits.n), (size_t)-scale);
    const size_t after = (size_t)scale, before = digits.n > after ? digits.n - after : 0;
    at = before ? mempcpy(at, digits.s, before) : put_zeros(at, 1);
    *at++ = '.';
    return mempcpy(put_zeros(at, after - (digits.n - before)), digits.s + before, digits.n - before);
}

struct text datum_notation(struct shortest x, char *buf)
{
    char room[20], *at = buf;
    const struct text digits = text_until(room, put_integer(room, 0, (int64_t)x.digits, 1));
    const int magnitude = x.exponent + (int)digits.n - 1;
    if (signbit(x.value)) *at++ = '-';
    if (magnitude >= -4 && magnitude < 16) {
        at = datum_put_scaled(at, digits, -x.exponent);
        return text_until(buf, x.exponent < 0 ? at : put_integer(at, '.', 0, 1));
    }
    at = datum_put_scaled(at, digits, (int)digits.n - 1);
    *at++ = 'e';
    return text_until(buf, put_integer(at, magnitude > 0 ? '+' : 0, magnitude, 2));
}

/* Prints a float, and a whole one as an integer. With data.typed_values, one beyond 2^53 is printed from its
 * shortest decimal digits, and not as the exact integer, because a text file would hold those digits. */
static struct text real_text(const struct values_cfg *cfg, const struct datum *d, char *buf)
{
    const struct shortest x = shortest_of(d->f, d->kind == DATUM_REAL ? sizeof(double) : sizeof(float));
    const bool typed = values_normalized(cfg) && cfg->typed;
    if (x.exponent >= 0 && fabs(x.value) < (typed ? 0x1p53 : 0x1p63))
        return text_until(buf, put_integer(buf, 0, (int64_t)x.value, 1));
    const struct text t = datum_notation(x, buf);
    return typed && x.exponent >= 0 ? values_id(t, buf) : t;
}

static struct text time_text(const struct datum *d, char *buf)
{
    int64_t clock = d->i, date = calendar_date(calendar_take(&clock, CALENDAR_DAY_S));
    char *at = put_integer(buf, 0, calendar_take(&date, 10000), 4);
    at = put_integer(put_integer(at, '-', date / 100, 2), '-', date % 100, 2);
    if (d->kind == DATUM_DATE) return text_until(buf, at);
    at = put_integer(at, ' ', clock / CALENDAR_HOUR_S, 2);
    at = put_integer(put_integer(at, ':', clock / 60 % 60, 2), ':', clock % 60, 2);
    if (d->n) at = put_integer(at, '.', (int64_t)d->n, 9);
    while (d->n && at[-1] == '0') at--;
    return text_until(buf, d->kind == DATUM_UTC_TIME ? put_integer(at, '+', 0, 2) : at);
}

struct text datum_text(const struct values_cfg *cfg, const struct datum *d, char *buf)
{
    if (d->kind == DATUM_TEXT || d->kind == DATUM_NUMERAL) return (struct text){d->s, d->n};
    if (d->kind == DATUM_INT) return text_until(buf, put_integer(buf, 0, d->i, 1));
    if (d->kind == DATUM_BOOL) return raw_text_of(d->i ? "true" : "false");
    if (datum_is_number(d)) return real_text(cfg, d, buf);
    return d->kind >= DATUM_DATE && d->kind <= DATUM_UTC_TIME ? time_text(d, buf) : (struct text){0};
}

struct text datum_cell(const struct values_cfg *cfg, const struct datum *d, char *buf)
{
    const struct text t = datum_text(cfg, d, buf);
    return datum_is_number(d) ? values_with_decimal_sign(cfg, t, buf) : t;
}

/* ---- lists ---- */

bool datum_as_pair(const struct datum *d, const struct datum *pair[2])
{
    if ((d->kind != DATUM_LIST && d->kind != DATUM_MAP) || d->n != 2) return false;
    for (size_t k = 0; k < 2; k++) pair[k] = d->kind == DATUM_MAP ? &d->items[k].items[1] : &d->items[k];
    return !datum_is_list(pair[0]) && !datum_is_list(pair[1]);
}

bool datum_is_flat(const struct datum *list, bool has_weights)
{
    const struct datum *pair[2];
    if (list->kind != DATUM_LIST && list->kind != DATUM_MAP) return true;
    for (const struct datum *item = list->items; item < list->items + list->n; item++)
        if (datum_is_list(item) && !(has_weights && datum_as_pair(item, pair))) return false;
    return has_weights || list->kind == DATUM_LIST;
}

static void add_bytes(void *buffer, const char *bytes, size_t n)
{
    buffer_add(buffer, bytes, n);
}

/* Appends one value of a list. Only weights get the sign of data.decimal, since only they are parsed with it. Ids
 * and the elements of vectors always have a point. */
static void put_value(const struct values_cfg *cfg, const struct datum *d, bool is_weight, bool quotes,
                      struct buffer *out)
{
    char buf[VALUES_ID];
    struct text t = datum_text(cfg, d, buf);
    if (is_weight && datum_is_number(d)) t = values_ungrouped(cfg, t, buf);
    if (datum_is_list(d))
        datum_put_json(cfg, d, false, out);
    else if (quotes && !datum_is_number(d))
        json_quote(t.s ? t : raw_text_of(""), JSON_QUOTE_LOSSLESS, add_bytes, out);
    else if (t.s)
        buffer_add(out, t.s, t.n);
}

static void put_json_value(const struct values_cfg *cfg, const struct datum *d, bool is_weight, struct buffer *out)
{
    if (d->kind == DATUM_MISSING)
        buffer_puts(out, "null");
    else
        put_value(cfg, d, is_weight, true, out);
}

void datum_put_json(const struct values_cfg *cfg, const struct datum *d, bool has_weights, struct buffer *out)
{
    const bool is_map = d->kind == DATUM_MAP;
    const char *comma = "";
    buffer_puts(out, is_map ? "{" : "[");
    for (size_t i = 0; i < d->n && out->n <= DATUM_TEXT_LIMIT; i++) {
        const struct datum item = datum_item(d, i), *pair[2];
        char buf[VALUES_ID];
        if (has_weights && item.kind == DATUM_MISSING) continue;
        buffer_puts(out, comma);
        comma = ",";
        if (is_map) {
            const struct text key = datum_text(cfg, item.items, buf);
            put_value(cfg, &(struct datum){DATUM_TEXT, key.n, .s = key.s}, false, true, out);
            buffer_puts(out, ":");
            put_json_value(cfg, &item.items[1], has_weights, out);
        } else if (has_weights && datum_as_pair(&item, pair)) {
            for (size_t k = 0; k < 2; k++) {
                buffer_puts(out, k ? "," : "[");
                put_json_value(cfg, pair[k], k, out);
            }
            buffer_puts(out, "]");
        } else {
            put_json_value(cfg, &item, false, out);
        }
    }
    buffer_puts(out, is_map ? "}" : "]");
}

void datum_put_joined(const struct values_cfg *cfg, const struct datum *d, const char *split, const char *pair,
                      bool keeps_gaps, struct buffer *out)
{
    for (size_t i = 0, start = out->n; i < d->n && out->n <= DATUM_TEXT_LIMIT; i++) {
        const struct datum item = datum_item(d, i), *two[2] = {NULL, &item};
        if (item.kind == DATUM_MISSING && !keeps_gaps) continue;
        if (out->n > start) buffer_puts(out, split);
        const size_t before = out->n;
        const bool is_pair = pair && datum_as_pair(&item, two);
        if (is_pair) put_value(cfg, two[0], false, false, out);
        if (is_pair) buffer_puts(out, pair);
        put_value(cfg, is_pair ? two[1] : &item, is_pair, false, out);
        if (keeps_gaps && out->n == before) buffer_puts(out, "null");
    }
}
