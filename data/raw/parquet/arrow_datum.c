#include "data/raw/parquet/arrow_datum.h"

#include <inttypes.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/calendar.h"

enum { DECIMAL_BYTES = 192, NANOSECONDS = 1000000000 }; /* a decimal has up to 77 digits and 76 zeros */

static const struct datum missing = {DATUM_MISSING};

/* Makes a datum of a string. `s` is NULL if memory was short, which gives a missing value. */
static struct datum of_string(enum datum_kind kind, const char *s)
{
    return s ? (struct datum){kind, strlen(s), .s = s} : missing;
}

static bool is_typed(const struct arrow_reading *r)
{
    return values_normalized(r->values) && r->values->typed;
}

/* ---- numbers ---- */

/* Converts an Arrow float to a typed value. Stored models have learnt ids in certain spellings, which must be kept:
 * a large float becomes the integer that it equals, and with `data.values: as_written` a whole one is spelt like
 * 5.0. */
static struct datum of_float(const struct arrow_reading *r, struct arrow_value v)
{
    const size_t width = v.column->width;
    const double x = arrow_float(v);
    const bool is_plain = r->from_frame || values_normalized(r->values);
    if (!isfinite(x)) return missing;
    if (is_plain ? fabs(x) < 0x1p53 : x != floor(x))
        return width == 4 ? (struct datum){DATUM_FLOAT32, .f = x}
                          : datum_of_real(width == 8 ? x : shortest_of(x, width).value);
    const struct shortest s = shortest_of(x, width);
    if (is_typed(r) && fabs(s.value) < 0x1p63) return (struct datum){DATUM_INT, .i = (int64_t)s.value};
    char buf[VALUES_ID];
    const struct text t = datum_notation(s, buf);
    char *digits = arena_strndup(r->arena, t.s, t.n), *plus = digits && !is_plain ? strchr(digits, '+') : NULL;
    if (plus) memmove(plus, plus + 1, strlen(plus));
    return of_string(DATUM_NUMERAL, digits);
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
        for (size_t k = 0; k < 9; k++, rest /= 10) *--first = (char)('0' + rest % 10);
        while (n && !limbs[n - 1]) n--;
    }
    while (first < end - 1 && *first == '0') first++;
    if (negative) *at++ = '-';
    return datum_put_scaled(at, (struct text){first, (size_t)(end - first)}, *first == '0' && scale < 0 ? 0 : scale);
}

static struct datum of_decimal(const struct arrow_reading *r, struct text bytes, int scale, bool drops_zeros)
{
    char digits[DECIMAL_BYTES], *end = put_decimal(digits, bytes, scale);
    if (drops_zeros && scale > 0) {
        while (end[-1] == '0') end--;
        end -= end[-1] == '.';
    }
    return of_string(DATUM_NUMERAL, arena_strndup(r->arena, digits, (size_t)(end - digits)));
}

static struct datum of_unsigned(const struct arrow_reading *r, uint64_t x)
{
    if (x <= INT64_MAX) return (struct datum){DATUM_INT, .i = (int64_t)x};
    const __int128 wide = x;
    return of_decimal(r, (struct text){(const char *)&wide, sizeof wide}, 0, false);
}

/* ---- times ---- */

static int64_t per_second(const struct arrow_column *c)
{
    return c->scale == 9 ? 1000000000 : c->scale == 6 ? 1000000 : c->scale ? 1000 : 1;
}

static struct datum of_time(const struct arrow_reading *r, struct arrow_value v)
{
    const struct arrow_column *c = v.column;
    int64_t ticks = arrow_signed(c, v.i);
    if (c->type == ARROW_DATE && c->width == 4) return (struct datum){DATUM_DATE, .i = ticks * CALENDAR_DAY_S};
    const int64_t seconds = calendar_take(&ticks, per_second(c));
    const bool is_midnight = !ticks && seconds % CALENDAR_DAY_S == 0;
    const bool is_date = c->type == ARROW_DATE || (r->from_frame && is_midnight && !c->zoned);
    const enum datum_kind kind = is_date ? DATUM_DATE : c->zoned ? DATUM_UTC_TIME : DATUM_LOCAL_TIME;
    return (struct datum){kind, (size_t)(ticks * (NANOSECONDS / per_second(c))), .i = seconds};
}

/* Gives a time of day as a text, whose hour may be 24. */
static struct datum of_clock(const struct arrow_reading *r, struct arrow_value v)
{
    char buf[VALUES_ID];
    struct datum time = of_time(r, v);
    const int64_t hours = calendar_take(&time.i, CALENDAR_HOUR_S);
    time.kind = DATUM_LOCAL_TIME;
    const struct text t = datum_text(NULL, &time, buf);
    const size_t skipped = strlen("1970-01-01 00");
    return of_string(DATUM_TEXT,
                     arena_printf(r->arena, "%02" PRId64 "%.*s", hours, (int)(t.n - skipped), t.s + skipped));
}

/* Gives months, days and a time as seconds. A month has 30 days, as in SQL. */
static struct datum of_interval(const struct arrow_reading *r, struct arrow_value v)
{
    const char *parts = arrow_bytes(v).s;
    const int64_t days = 30 * (int64_t)(int32_t)arrow_load(parts, 4) + (int32_t)arrow_load(parts + 4, 4);
    const __int128 ticks =
        (__int128)days * CALENDAR_DAY_S * per_second(v.column) + (int64_t)arrow_load(parts + 8, v.column->width - 8);
    return of_decimal(r, (struct text){(const char *)&ticks, sizeof ticks}, v.column->scale, true);
}

/* ---- texts ---- */

static struct datum of_uuid(const struct arrow_reading *r, struct text bytes)
{
    static const char hex[] = "0123456789abcdef";
    char *text = arena_take(r->arena, bytes.n, 3), *at = text;
    for (size_t i = 0; text && i < bytes.n; i++) {
        if (i >= 4 && i <= 10 && i % 2 == 0) *at++ = '-';
        *at++ = hex[(uint8_t)bytes.s[i] >> 4];
        *at++ = hex[bytes.s[i] & 15];
    }
    return of_string(DATUM_TEXT, text);
}

static struct datum of_text(struct arrow_reading *r, struct text t, bool is_ascii)
{
    if (is_ascii || !values_normalized(r->values)) return (struct datum){DATUM_TEXT, t.n, .s = t.s ? t.s : ""};
    if (raw_text_is_utf8(t)) return datum_of_text(r->values, t, r->arena);
    r->why = "the string is not valid UTF-8";
    return missing;
}

/* ---- nested values ---- */

/* Allocates n items, or gives NULL once the value exceeds DATUM_TEXT_LIMIT. Dictionaries can make a value much
 * larger than its batch. */
static struct datum *take_items(struct arrow_reading *r, size_t n)
{
    r->bytes += n < DATUM_TEXT_LIMIT ? 2 * n : DATUM_TEXT_LIMIT + 1;
    if (r->bytes <= DATUM_TEXT_LIMIT) return arena_take(r->arena, n, sizeof(struct datum));
    r->why = "the value is longer than 16 MiB as text";
    return NULL;
}

static struct datum item_at(struct arrow_reading *r, const struct arrow_column *c, size_t i)
{
    const struct datum item = r->why ? missing : arrow_datum(r, arrow_at(c, i));
    if (item.kind == DATUM_TEXT || item.kind == DATUM_NUMERAL) r->bytes += item.n;
    if (r->bytes > DATUM_TEXT_LIMIT) take_items(r, 0);
    return item;
}

static struct datum of_list(struct arrow_reading *r, struct arrow_span span)
{
    const size_t n = span.end - span.begin;
    struct datum *items = take_items(r, n);
    const bool has_weights = r->has_weights;
    r->has_weights = false;
    for (size_t i = 0; items && i < n; i++) items[i] = item_at(r, span.column, span.begin + i);
    r->has_weights = has_weights;
    return items ? (struct datum){DATUM_LIST, n, .items = items} : missing;
}

static struct datum of_members(struct arrow_reading *r, struct arrow_value v)
{
    const bool is_struct = v.column->type == ARROW_STRUCT;
    const struct arrow_column *children = v.column->children;
    const struct arrow_span span = is_struct ? (struct arrow_span){.end = v.column->n_children} : arrow_items(v);
    const size_t most = span.end - span.begin;
    struct datum *entries = take_items(r, most), *pair = entries ? take_items(r, 2 * most) : NULL;
    size_t n = 0;
    for (size_t i = span.begin; pair && i < span.end; i++) {
        pair[0] = is_struct ? of_text(r, children[i].name, false) : item_at(r, &children->children[0], i);
        pair[1] = is_struct ? item_at(r, &children[i], v.i) : item_at(r, &children->children[1], i);
        if (is_struct && r->has_weights && !arrow_at(&children[i], v.i).column) continue;
        entries[n++] = (struct datum){DATUM_LIST, 2, .items = pair};
        pair += 2;
    }
    return pair ? (struct datum){DATUM_MAP, n, .items = entries} : missing;
}

struct datum arrow_datum(struct arrow_reading *r, struct arrow_value v)
{
    const struct arrow_column *c = v.column;
    if (!c) return missing;
    switch (c->type) {
    case ARROW_BOOL:
        return (struct datum){r->from_frame ? DATUM_INT : DATUM_BOOL, .i = arrow_bit(c, c->values, v.i)};
    case ARROW_INT:
        return (struct datum){DATUM_INT, .i = arrow_signed(c, v.i)};
    case ARROW_UINT:
        return of_unsigned(r, arrow_unsigned(c, v.i));
    case ARROW_FLOAT:
        return of_float(r, v);
    case ARROW_DECIMAL:
    case ARROW_DURATION:
        return of_decimal(r, arrow_bytes(v), c->scale, c->type == ARROW_DURATION || r->from_frame || is_typed(r));
    case ARROW_INTERVAL:
        return of_interval(r, v);
    case ARROW_DATE:
    case ARROW_TIMESTAMP:
        return of_time(r, v);
    case ARROW_TIME:
        return of_clock(r, v);
    case ARROW_UUID:
        return of_uuid(r, arrow_bytes(v));
    case ARROW_STRING:
        return of_text(r, arrow_bytes(v), c->ascii);
    case ARROW_BINARY:
    case ARROW_FIXED_BINARY:
        return datum_of_bytes(r->values, arrow_bytes(v), r->arena);
    case ARROW_LIST:
    case ARROW_FIXED_LIST:
        return of_list(r, arrow_items(v));
    case ARROW_MAP:
    case ARROW_STRUCT:
        return of_members(r, v);
    default:
        return missing;
    }
}
