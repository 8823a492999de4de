/* Prints numbers, times, bytes and nested values. */
#include "data/raw/parquet/arrow_text.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/text/json_quote.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/calendar.h"
#include "data/feature/values/values.h"
#include "common/base/text/shortest.h"

enum { SCALAR_BYTES = 192 }; /* a decimal has up to 77 digits and 76 zeros */

static const struct text no_text = {NULL, 0};

static struct text text_until(const char *begin, const char *end)
{
    return (struct text){begin, (size_t)(end - begin)};
}

/* ---- numbers ---- */

/* Writes at least `least` digits. */
static char *put_digits(char *at, uint64_t x, size_t least)
{
    char digits[20], *first = digits + sizeof digits;
    for (size_t n = 0; x || n < least; n++, x /= 10) *--first = (char)('0' + x % 10);
    return mempcpy(at, first, (size_t)(digits + sizeof digits - first));
}

static char *put_integer(char *at, int64_t x, size_t least)
{
    if (x < 0) *at++ = '-';
    return put_digits(at, x < 0 ? 0 - (uint64_t)x : (uint64_t)x, least);
}

static char *put_zeros(char *at, size_t n)
{
    return (char *)memset(at, '0', n) + n;
}

/* Writes the digits with the last `scale` of them after a point. */
static char *put_scaled(char *at, struct text digits, int scale)
{
    if (scale <= 0) return put_zeros(mempcpy(at, digits.s, digits.n), (size_t)-scale);
    size_t after = (size_t)scale, before = digits.n > after ? digits.n - after : 0;
    at = before ? mempcpy(at, digits.s, before) : put_zeros(at, 1);
    *at++ = '.';
    at = put_zeros(at, after - (digits.n - before));
    return mempcpy(at, digits.s + before, digits.n - before);
}

/* The text before `end` has a point. */
static char *drop_trailing_zeros(char *end)
{
    while (end[-1] == '0') end--;
    return end - (end[-1] == '.');
}

/* The notation is that of Python's repr(). */
static char *put_float(const struct arrow_writer *w, char *at, double x, size_t width)
{
    struct shortest s = shortest_of(x, width);
    bool typed = values_normalized(w->values) && w->values->typed;
    bool plain = w->from_frame || values_normalized(w->values);
    if (plain && s.exponent >= 0 && fabs(s.value) < (typed ? 0x1p63 : 0x1p53))
        return put_integer(at, (int64_t)s.value, 1);
    char buffer[20];
    struct text digits = text_until(buffer, put_digits(buffer, s.digits, 1));
    int magnitude = s.exponent + (int)digits.n - 1;
    if (signbit(x)) *at++ = '-';
    if (magnitude >= -4 && magnitude < 16) {
        at = put_scaled(at, digits, -s.exponent);
        return s.exponent < 0 ? at : mempcpy(at, ".0", 2);
    }
    at = put_scaled(at, digits, (int)digits.n - 1);
    *at++ = 'e';
    if (magnitude > 0 && plain) *at++ = '+'; /* 1e20 could be a hexadecimal id */
    return put_integer(at, magnitude, 2);
}

/* Writes a two's complement integer of up to 32 bytes, divided by a power of ten. */
static char *put_decimal(char *at, struct text bytes, int scale)
{
    enum { LIMBS = 8, GROUP = 1000000000 };
    uint32_t limbs[LIMBS];
    bool negative = (uint8_t)bytes.s[bytes.n - 1] >> 7;
    memset(limbs, negative ? 0xff : 0, sizeof limbs);
    memcpy(limbs, bytes.s, bytes.n);
    if (negative)
        for (size_t i = 0, carry = 1; i < LIMBS; i++) {
            limbs[i] = ~limbs[i] + (uint32_t)carry;
            carry &= !limbs[i];
        }
    char digits[9 * (LIMBS + 1)], *end = digits + sizeof digits, *first = end;
    for (size_t n = LIMBS; n;) {
        uint64_t rest = 0;
        for (size_t i = n; i-- > 0;) {
            rest = rest << 32 | limbs[i];
            limbs[i] = (uint32_t)(rest / GROUP);
            rest %= GROUP;
        }
        put_digits(first -= 9, rest, 9);
        while (n && !limbs[n - 1]) n--;
    }
    while (first < end - 1 && *first == '0') first++;
    if (negative) *at++ = '-';
    return put_scaled(at, text_until(first, end), *first == '0' && scale < 0 ? 0 : scale);
}

static char *put_trimmed_decimal(char *at, struct text bytes, int scale)
{
    at = put_decimal(at, bytes, scale);
    return scale > 0 ? drop_trailing_zeros(at) : at;
}

/* ---- times ---- */

static int64_t per_second(const struct arrow_column *c)
{
    return c->scale == 9 ? 1000000000 : c->scale == 6 ? 1000000 : c->scale ? 1000 : 1;
}

/* Rounds down, and leaves the remainder in *x. */
static int64_t take_multiples(int64_t *x, int64_t unit)
{
    int64_t times = *x / unit - (*x % unit < 0);
    *x = *x % unit + (*x % unit < 0 ? unit : 0);
    return times;
}

static char *put_date(char *at, int64_t days)
{
    int64_t rest = calendar_date(days);
    at = put_integer(at, take_multiples(&rest, 10000), 4);
    *at++ = '-';
    at = put_integer(at, rest / 100, 2);
    *at++ = '-';
    return put_integer(at, rest % 100, 2);
}

static char *put_time(char *at, const struct arrow_column *c, int64_t ticks)
{
    int64_t seconds = take_multiples(&ticks, per_second(c));
    at = put_integer(at, take_multiples(&seconds, CALENDAR_HOUR_S), 2);
    *at++ = ':';
    at = put_integer(at, seconds / 60, 2);
    *at++ = ':';
    at = put_integer(at, seconds % 60, 2);
    if (!ticks) return at;
    *at++ = '.';
    return drop_trailing_zeros(put_integer(at, ticks, (size_t)c->scale));
}

static char *put_timestamp(const struct arrow_writer *w, char *at, struct arrow_value v)
{
    const struct arrow_column *c = v.column;
    int64_t ticks = arrow_signed(c, v.i);
    if (c->type == ARROW_DATE && c->width == 4) return put_date(at, ticks);
    at = put_date(at, take_multiples(&ticks, CALENDAR_DAY_S * per_second(c)));
    if (c->type == ARROW_DATE || (w->from_frame && !ticks && !c->zoned)) return at;
    *at++ = ' ';
    at = put_time(at, c, ticks);
    return c->zoned ? mempcpy(at, "+00", 3) : at;
}

/* Writes months, days and a time as seconds. A month has 30 days, as in SQL. */
static char *put_interval(char *at, struct arrow_value v)
{
    const char *parts = arrow_bytes(v).s;
    int64_t days = 30 * (int64_t)(int32_t)arrow_load(parts, 4) + (int32_t)arrow_load(parts + 4, 4);
    __int128 ticks =
        (__int128)days * CALENDAR_DAY_S * per_second(v.column) + (int64_t)arrow_load(parts + 8, v.column->width - 8);
    return put_trimmed_decimal(at, (struct text){(const char *)&ticks, sizeof ticks}, v.column->scale);
}

/* ---- bytes ---- */

static char *put_uuid(char *at, struct text bytes)
{
    static const char hex[] = "0123456789abcdef";
    for (size_t i = 0; i < bytes.n; i++) {
        if (i >= 4 && i <= 10 && i % 2 == 0) *at++ = '-';
        *at++ = hex[(uint8_t)bytes.s[i] >> 4];
        *at++ = hex[bytes.s[i] & 15];
    }
    return at;
}

/* Older writers store strings as bytes, so only other values are escaped. */
static struct text binary_text(struct arrow_writer *w, struct text bytes)
{
    bool normalized = values_normalized(w->values);
    if (normalized ? !values_is_binary(bytes) : raw_text_is_utf8(bytes)) return bytes;
    char *out = buffer_extend(&w->scalar, 4 * bytes.n), *at = out;
    if (!out) return no_text;
    /* Without normalization nothing is trimmed, so spaces at the ends need no escape. */
    size_t spaces = 0;
    if (!normalized)
        for (; bytes.s[0] == ' '; bytes.s++, bytes.n--) *at++ = ' ';
    if (!normalized)
        for (; bytes.s[bytes.n - 1] == ' '; bytes.n--) spaces++;
    at += values_escape_binary(bytes, at);
    memset(at, ' ', spaces);
    return text_until(out, at + spaces);
}

/* ---- any value that is not nested ---- */

static struct text bool_text(const struct arrow_writer *w, struct arrow_value v)
{
    bool truth = arrow_bit(v.column, v.column->values, v.i);
    if (w->from_frame) return (struct text){truth ? "1" : "0", 1};
    return raw_text_of(truth ? "true" : "false");
}

static struct text printed(struct arrow_writer *w, struct arrow_value v, char *out)
{
    const struct arrow_column *c = v.column;
    switch (c->type) {
    case ARROW_INT:
        return text_until(out, put_integer(out, arrow_signed(c, v.i), 1));
    case ARROW_UINT:
        return text_until(out, put_digits(out, arrow_unsigned(c, v.i), 1));
    case ARROW_FLOAT:
        if (!isfinite(arrow_float(v))) return no_text;
        return text_until(out, put_float(w, out, arrow_float(v), c->width));
    case ARROW_DECIMAL:
        if (!w->from_frame && !(values_normalized(w->values) && w->values->typed))
            return text_until(out, put_decimal(out, arrow_bytes(v), c->scale));
        return text_until(out, put_trimmed_decimal(out, arrow_bytes(v), c->scale));
    case ARROW_DURATION:
        return text_until(out, put_trimmed_decimal(out, arrow_bytes(v), c->scale));
    case ARROW_INTERVAL:
        return text_until(out, put_interval(out, v));
    case ARROW_DATE:
    case ARROW_TIMESTAMP:
        return text_until(out, put_timestamp(w, out, v));
    case ARROW_TIME:
        return text_until(out, put_time(out, c, arrow_signed(c, v.i)));
    case ARROW_UUID:
        return text_until(out, put_uuid(out, arrow_bytes(v)));
    default:
        return no_text;
    }
}

struct text arrow_text(struct arrow_writer *w, struct arrow_value v)
{
    if (!v.column) return no_text;
    enum arrow_type type = v.column->type;
    if (type == ARROW_STRING) return arrow_bytes(v);
    if (type == ARROW_BOOL) return bool_text(w, v);
    w->scalar.n = 0;
    if (type == ARROW_BINARY || type == ARROW_FIXED_BINARY) return binary_text(w, arrow_bytes(v));
    char *out = buffer_extend(&w->scalar, SCALAR_BYTES);
    return out ? printed(w, v, out) : no_text;
}

bool arrow_text_may_have_fraction(const struct arrow_column *c)
{
    return c->type == ARROW_FLOAT || c->type == ARROW_DECIMAL || c->type == ARROW_DURATION || c->type == ARROW_INTERVAL;
}

/* ---- nested values ---- */

static void add_bytes(void *buffer, const char *bytes, size_t n)
{
    buffer_add(buffer, bytes, n);
}

static void add_quoted(struct buffer *out, struct text t)
{
    json_quote(t.s ? t : raw_text_of(""), JSON_QUOTE_LOSSLESS, add_bytes, out);
}

static bool is_full(const struct buffer *out)
{
    return out->failed || out->n > ARROW_TEXT_LIMIT;
}

static void add_scalar(struct arrow_writer *w, struct arrow_value v, bool is_weight, struct buffer *out)
{
    struct text t = arrow_text(w, v);
    if (!v.column || !t.s) {
        buffer_puts(out, "null");
        return;
    }
    const bool is_real = arrow_text_may_have_fraction(v.column);
    const bool has_comma = is_real && is_weight && values_use_decimal(w->values, w->scalar.text, t.n);
    if (!has_comma && (is_real || v.column->type <= ARROW_UINT))
        buffer_add(out, t.s, t.n);
    else
        add_quoted(out, t);
}

static void add_json(struct arrow_writer *w, struct arrow_value v, bool is_weight, struct buffer *out)
{
    if (v.column && arrow_is_nested(v.column))
        arrow_text_json(w, v, false, out);
    else
        add_scalar(w, v, is_weight, out);
}

/* Finds the id and the weight in a list or a struct of two values. A struct in a pandas frame
 * is a dict, which arrives as a map. */
static bool as_pair(const struct arrow_writer *w, struct arrow_value v, struct arrow_value pair[2])
{
    const struct arrow_column *c = v.column;
    if (c && c->type == ARROW_STRUCT && c->n_children == 2) {
        for (size_t k = 0; k < 2; k++) pair[k] = arrow_at(&c->children[k], v.i);
        return true;
    }
    bool dict = c && c->type == ARROW_MAP && w->from_frame;
    if (!dict && (!c || !arrow_is_list(c))) return false;
    struct arrow_span items = arrow_items(v);
    if (items.end - items.begin != 2) return false;
    const struct arrow_column *values = dict ? &c->children->children[1] : items.column;
    for (size_t k = 0; k < 2; k++) pair[k] = arrow_at(values, items.begin + k);
    return true;
}

/* The members of a struct or the entries of a map, one after another. */
struct members {
    struct arrow_value of;
    size_t next, end;
};

static struct members members_of(struct arrow_value v)
{
    if (v.column->type == ARROW_STRUCT) return (struct members){v, 0, v.column->n_children};
    struct arrow_span entries = arrow_items(v);
    return (struct members){v, entries.begin, entries.end};
}

static struct text next_member(struct arrow_writer *w, struct members *m, struct arrow_value *value)
{
    const struct arrow_column *children = m->of.column->children;
    size_t i = m->next++;
    if (m->of.column->type == ARROW_STRUCT) {
        *value = arrow_at(&children[i], m->of.i);
        return children[i].name;
    }
    *value = arrow_at(&children->children[1], i);
    return arrow_text(w, arrow_at(&children->children[0], i));
}

static void add_object(struct arrow_writer *w, struct arrow_value v, bool weighted, struct buffer *out)
{
    const char *separator = "";
    buffer_puts(out, "{");
    for (struct members m = members_of(v); m.next < m.end && !is_full(out);) {
        struct arrow_value value;
        struct text key = next_member(w, &m, &value);
        if (weighted && !value.column && v.column->type == ARROW_STRUCT) continue;
        buffer_puts(out, separator);
        add_quoted(out, key);
        buffer_puts(out, ":");
        add_json(w, value, weighted, out);
        separator = ",";
    }
    buffer_puts(out, "}");
}

static void add_array(struct arrow_writer *w, struct arrow_span items, bool weighted, struct buffer *out)
{
    buffer_puts(out, "[");
    for (size_t i = items.begin; i < items.end && !is_full(out); i++) {
        struct arrow_value item = arrow_at(items.column, i), pair[2];
        if (weighted && !item.column) continue;
        if (out->text[out->n - 1] != '[') buffer_puts(out, ",");
        if (!weighted || !as_pair(w, item, pair)) {
            add_json(w, item, false, out);
            continue;
        }
        for (size_t k = 0; k < 2; k++) {
            buffer_puts(out, k ? "," : "[");
            add_json(w, pair[k], k, out);
        }
        buffer_puts(out, "]");
    }
    buffer_puts(out, "]");
}

void arrow_text_json(struct arrow_writer *w, struct arrow_value v, bool weighted, struct buffer *out)
{
    if (!v.column || !arrow_is_nested(v.column))
        add_scalar(w, v, false, out);
    else if (arrow_is_list(v.column))
        add_array(w, arrow_items(v), weighted, out);
    else
        add_object(w, v, weighted, out);
}

static void add_plain(struct arrow_writer *w, struct arrow_value v, struct buffer *out)
{
    if (v.column && arrow_is_nested(v.column)) {
        arrow_text_json(w, v, false, out);
        return;
    }
    struct text t = arrow_text(w, v);
    if (t.s) buffer_add(out, t.s, t.n);
}

static void add_joined_members(struct arrow_writer *w, struct arrow_value v, const char *split, const char *pair,
                               struct buffer *out)
{
    size_t start = out->n;
    for (struct members m = members_of(v); m.next < m.end && !is_full(out);) {
        struct arrow_value value;
        struct text key = next_member(w, &m, &value);
        if (!key.s || (!value.column && v.column->type == ARROW_STRUCT)) continue;
        if (out->n > start) buffer_puts(out, split);
        buffer_add(out, key.s, key.n);
        buffer_puts(out, pair);
        add_plain(w, value, out);
    }
}

void arrow_text_joined(struct arrow_writer *w, struct arrow_value v, const char *split, const char *pair,
                       const char *gap, struct buffer *out)
{
    if (!arrow_is_list(v.column)) {
        add_joined_members(w, v, split, pair, out);
        return;
    }
    struct arrow_span items = arrow_items(v);
    for (size_t i = items.begin, start = out->n; i < items.end && !is_full(out); i++) {
        struct arrow_value item = arrow_at(items.column, i), two[2];
        if (!item.column && !gap) continue;
        if (out->n > start) buffer_puts(out, split);
        if (pair && as_pair(w, item, two)) {
            add_plain(w, two[0], out);
            buffer_puts(out, pair);
            item = two[1];
        }
        const size_t before = out->n;
        add_plain(w, item, out);
        if (gap && out->n == before) buffer_puts(out, gap);
    }
}
