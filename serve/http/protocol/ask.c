#include "serve/http/protocol/ask.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/datum.h"
#include "serve/infer/loaded_history.h"

enum ask_status ask_bad(struct error *err, const char *fmt, ...)
{
    char text[512];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    error_set(err, ST_DATA, "%s", text);
    return ASK_BAD;
}

enum ask_status ask_too_many(struct error *err, const char *what, size_t most)
{
    error_set(err, ST_DATA, "the request has more than %zu %s, which is the limit", most, what);
    return ASK_TOO_LARGE;
}

enum ask_status ask_no_memory(struct error *err)
{
    error_set(err, ST_NOMEM, "request memory limit reached; retry later");
    return ASK_NO_MEMORY;
}

enum ask_status ask_not_json(const struct jsonin *r, struct error *err)
{
    jsonin_error(r, err);
    return ASK_BAD;
}

enum ask_status ask_unknown_member(struct text key, const char *object, const char *known, struct error *err)
{
    char shown[4 * 64 + 8];
    raw_text_print(key, 64, shown, sizeof shown);
    return ask_bad(err, "%s: %s has no such member; its members are %s", shown, object, known);
}

enum ask_status ask_at_row(enum ask_status st, size_t row, struct error *err)
{
    if (st == ASK_BAD) error_wrap(err, ST_DATA, "row %zu", row);
    return st;
}

enum ask_status ask_make_rows(struct ask *a, size_t n_rows, struct error *err)
{
    if (n_rows > a->limits->rows) return ask_too_many(err, "rows", a->limits->rows);
    a->n_rows = n_rows;
    size_t n = n_rows * ask_width(a);
    a->values = pad_take(a->pad, n + 1, sizeof *a->values);
    a->scores = pad_take(a->pad, n_rows * names_n_outputs(a->names) + 1, sizeof *a->scores);
    if (!a->values || !a->scores) return ask_no_memory(err);
    memset(a->values, 0, n * sizeof *a->values);
    return ASK_OK;
}

enum ask_status ask_make_place(struct ask *a, size_t input, struct error *err)
{
    size_t narrow = ask_width(a), wide = a->names->n_wide;
    const struct mtps_value *before = a->values;
    if (input < narrow) return ASK_OK;
    a->is_wide = true;
    if (!before) return ASK_OK;
    a->values = pad_take(a->pad, a->n_rows * wide + 1, sizeof *a->values);
    if (!a->values) return ask_no_memory(err);
    memset(a->values, 0, a->n_rows * wide * sizeof *a->values);
    for (size_t row = 0; row < a->n_rows; row++)
        memcpy(ask_value(a, row, 0), before + row * narrow, narrow * sizeof *before);
    return ASK_OK;
}

struct mtps_value *ask_extra_row(struct ask *a)
{
    struct mtps_value *row = pad_take(a->pad, a->names->n_wide + 1, sizeof *row);
    if (row) memset(row, 0, a->names->n_wide * sizeof *row);
    return row;
}

enum ask_status ask_begin_events(const struct ask *a, struct ask *events, struct error *err)
{
    *events = (struct ask){.names = a->names->events, .limits = a->limits, .pad = a->pad, .n_values = a->n_values};
    return loaded_history_check_events(a->names->model, err) == ST_OK ? ASK_OK : ASK_BAD;
}

enum ask_status ask_end_events(struct ask *a, const struct ask *events, enum ask_status st, struct error *err)
{
    a->events = events->values;
    a->n_events = events->n_rows;
    a->n_values = events->n_values;
    if (st == ASK_BAD || st == ASK_TOO_LARGE) error_wrap(err, ST_DATA, "events");
    return st;
}

enum ask_status ask_count(struct ask *a, size_t n, struct error *err)
{
    if (n > a->limits->ids - a->n_values) return ask_too_many(err, "values", a->limits->ids);
    a->n_values += n;
    return ASK_OK;
}

static const char no_scalar[] = "expected a string, a number, true, false or null";

bool ask_is_coded(const struct jsonin *r)
{
    static const char key[] = "\"b64\"";
    struct jsonin at = *r;
    return jsonin_peek(&at) == JSONIN_OBJECT && jsonin_object(&at) && jsonin_peek(&at) == JSONIN_STRING &&
           !strncmp(at.text + at.at, key, sizeof key - 1);
}

/* Over itself; false when it is no base64. */
static bool decode(struct text *t)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char *to = (char *)t->s;
    size_t n = t->n, n_to = 0;
    while (n && t->n - n < 2 && t->s[n - 1] == '=') n--;
    if ((n != t->n && t->n % 4) || n % 4 == 1) return false;
    uint32_t bits = 0;
    for (size_t i = 0; i < n; i++) {
        const char *digit = t->s[i] ? strchr(digits, t->s[i]) : NULL;
        if (!digit) return false;
        bits = bits << 6 | (uint32_t)(digit - digits);
        if (i % 4) to[n_to++] = (char)(bits >> (6 - 2 * (i % 4)) & 0xFF);
    }
    t->n = n_to;
    return true;
}

static bool coded_text(struct jsonin *r, struct text *out)
{
    struct text key;
    if (!ask_is_coded(r)) return jsonin_fault(r, no_scalar);
    jsonin_object(r);
    jsonin_key(r, &key);
    if (!jsonin_string(r, out)) return false;
    if (!decode(out)) return jsonin_fault(r, "not base64");
    if (jsonin_key(r, &key)) return jsonin_fault(r, "\"b64\" stands alone");
    return !r->why;
}

/* 9007199254740993.0 is an integer that no double can hold. */
static bool drop_zero_fraction(struct text *digits)
{
    size_t n = digits->n;
    while (digits->s[n - 1] == '0') n--;
    if (digits->s[n - 1] != '.') return false;
    digits->n = n - 1;
    return true;
}

bool ask_scalar(struct jsonin *r, struct mtps_value *out)
{
    struct jsonin_number number;
    struct text t;
    bool yes, coded;
    switch (jsonin_peek(r)) {
    case JSONIN_NULL:
        *out = (struct mtps_value){.kind = MTPS_MISSING};
        return jsonin_null(r);
    case JSONIN_BOOL:
        if (!jsonin_bool(r, &yes)) return false;
        *out = mtps_integer(yes);
        return true;
    case JSONIN_NUMBER:
        if (!jsonin_number(r, &number)) return false;
        if (!number.whole && fabs(number.real) >= 0x1p53 && drop_zero_fraction(&number.digits))
            *out = (struct mtps_value){.kind = MTPS_TEXT, .n = number.digits.n, .u.text = number.digits.s};
        else if (!number.whole)
            *out = ask_real(number.real);
        else if (number.fits)
            *out = mtps_integer(number.integer);
        else
            *out = (struct mtps_value){.kind = MTPS_TEXT, .n = number.digits.n, .u.text = number.digits.s};
        return true;
    case JSONIN_NOTHING:
        return jsonin_skip(r); /* says what is wrong */
    case JSONIN_ARRAY:
        return jsonin_fault(r, no_scalar);
    default:
        coded = jsonin_peek(r) == JSONIN_OBJECT;
        if (!(coded ? coded_text(r, &t) : jsonin_string(r, &t))) return false;
        *out = (struct mtps_value){.kind = coded && datum_is_binary(t) ? MTPS_BYTES : MTPS_TEXT, .n = t.n, .u.text = t.s};
        return true;
    }
}
