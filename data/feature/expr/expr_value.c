/* Values of expressions: numbers from text and back, comparison. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text/number.h"
#include "data/feature/expr/expr_code.h"
#include "data/feature/values/values.h"

enum { NUMBER_LONGEST = 400 };
#define TWO_63 9223372036854775808.0

/* ---- text -> number ---- */

struct parts {
    bool negative;
    uint64_t digits; /* of mantissa, the first 19 at most */
    int n_digits;    /* without leading zeros */
    int exponent;    /* decimal, of the last digit of `digits` */
    bool whole;      /* neither a point nor an exponent */
};

/* The written form: [sign] digits [. digits] [e [sign] digits]. */
static bool take_parts(struct text t, struct parts *p)
{
    size_t i = 0, seen = 0;
    *p = (struct parts){.whole = true};
    if (i < t.n && (t.s[i] == '-' || t.s[i] == '+')) p->negative = t.s[i++] == '-';
    for (bool point = false; i < t.n; i++) {
        unsigned digit = (unsigned)(unsigned char)t.s[i] - '0';
        if (digit > 9) {
            if (t.s[i] != '.' || point) break;
            point = true;
            p->whole = false;
            continue;
        }
        seen++;
        if (p->n_digits || digit) p->n_digits++;
        if (p->n_digits <= 19) {
            p->digits = 10 * p->digits + digit;
            p->exponent -= point;
        } else {
            p->exponent += !point;
        }
    }
    if (!seen || i == t.n) return seen && i == t.n;
    if (t.s[i] != 'e' && t.s[i] != 'E') return false;
    p->whole = false;
    i++;
    bool minus = i < t.n && t.s[i] == '-';
    if (i < t.n && (t.s[i] == '-' || t.s[i] == '+')) i++;
    int e = 0;
    size_t first = i;
    for (; i < t.n; i++) {
        unsigned digit = (unsigned)(unsigned char)t.s[i] - '0';
        if (digit > 9) return false;
        if (e < 100000) e = 10 * e + (int)digit;
    }
    p->exponent += minus ? -e : e;
    return i > first;
}

/* Up to 2^53 and 10^22 are exact doubles: one rounding gives the nearest. */
static bool small_double(const struct parts *p, double *out)
{
    static const double powers[] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                    1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                    1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
    if (p->digits > UINT64_C(1) << 53 || p->n_digits > 19) return false;
    if (p->exponent < -22 || p->exponent > 22) return false;
    double m = (double)p->digits;
    m = p->exponent < 0 ? m / powers[-p->exponent] : m * powers[p->exponent];
    *out = p->negative ? -m : m;
    return true;
}

bool text_number(struct text t, struct value *out)
{
    int64_t digits;
    if (values_digits(t, &digits)) {
        *out = (struct value){.kind = VALUE_INT, .i = digits};
        return true;
    }
    struct parts p;
    if (t.n == 0 || !take_parts(t, &p)) return false;
    uint64_t limit = (uint64_t)INT64_MAX + p.negative;
    if (p.whole && p.n_digits <= 19 && p.digits <= limit) {
        int64_t i = p.negative ? (int64_t)(0 - p.digits) : (int64_t)p.digits;
        *out = (struct value){.kind = VALUE_INT, .i = i};
        return true;
    }
    double f;
    if (!small_double(&p, &f)) {
        char copy[NUMBER_LONGEST + 1];
        if (t.n > NUMBER_LONGEST) return false;
        memcpy(copy, t.s, t.n);
        copy[t.n] = '\0';
        f = strtod(copy, NULL);
        if (!isfinite(f)) return false;
    }
    *out = (struct value){.kind = VALUE_FLOAT, .f = f};
    return true;
}

/* ---- values ---- */

struct value value_whole(__int128 i)
{
    if (i >= INT64_MIN && i <= INT64_MAX) return (struct value){.kind = VALUE_INT, .i = (int64_t)i};
    return (struct value){.kind = VALUE_WIDE, .i = (int64_t)i, .high = (int64_t)(i >> 64)};
}

static __int128 whole_of(int64_t high, int64_t low)
{
    return (__int128)((unsigned __int128)high << 64 | (uint64_t)low);
}

bool value_is_true(const struct value *v)
{
    int truth;
    switch (v->kind) {
    case VALUE_INT:
        return v->i != 0;
    case VALUE_FLOAT:
        return v->f != 0;
    case VALUE_STRING:
        /* A bare column is text: "0" in it means what 0 means. */
        truth = values_truth(v->s);
        return truth < 0 ? v->s.n != 0 : truth;
    case VALUE_WIDE:
        return true;
    case VALUE_MISSING:
        break;
    }
    return false;
}

bool value_number(const struct value *v, double *out)
{
    if (v->kind == VALUE_INT)
        *out = (double)v->i;
    else if (v->kind == VALUE_FLOAT)
        *out = v->f;
    else if (v->kind == VALUE_WIDE)
        *out = (double)whole_of(v->high, v->i);
    else
        return false;
    return true;
}

static bool fits_int(double f)
{
    return f >= -TWO_63 && f < TWO_63;
}

/* Decimal digits. */
static struct text wide_text(__int128 i, char *buf)
{
    char digits[44], *at = digits + sizeof digits;
    unsigned __int128 left = i < 0 ? 0 - (unsigned __int128)i : (unsigned __int128)i;
    do *--at = (char)('0' + (int)(left % 10));
    while (left /= 10);
    if (i < 0) *--at = '-';
    size_t n = (size_t)(digits + sizeof digits - at);
    memcpy(buf, at, n);
    buf[n] = '\0';
    return (struct text){buf, n};
}

static struct text whole_text(int64_t i, char *buf)
{
    char digits[24], *at = digits + sizeof digits;
    uint64_t left = i < 0 ? 0 - (uint64_t)i : (uint64_t)i;
    do *--at = (char)('0' + left % 10);
    while (left /= 10);
    if (i < 0) *--at = '-';
    size_t n = (size_t)(digits + sizeof digits - at);
    memcpy(buf, at, n);
    buf[n] = '\0';
    return (struct text){buf, n};
}

struct text value_id_text(const struct value *v, char *buf)
{
    enum { ROOM = 32 };
    if (v->kind == VALUE_STRING) return v->s;
    if (v->kind == VALUE_MISSING) return (struct text){NULL, 0};
    if (v->kind == VALUE_INT) return whole_text(v->i, buf);
    if (v->kind == VALUE_WIDE) return wide_text(whole_of(v->high, v->i), buf);
    if (fits_int(v->f) && v->f == floor(v->f)) return whole_text((int64_t)v->f, buf);
    number_print_real(v->f, buf, ROOM);
    return (struct text){buf, strlen(buf)};
}

struct expr_cell expr_cell_whole(double f)
{
    return fits_int(f) ? expr_cell_int((int64_t)f) : expr_cell_float(f);
}

struct expr_cell expr_cell_wide(__int128 i)
{
    struct value v = value_whole(i);
    return expr_cell_of(&v);
}

__int128 expr_cell_whole_value(const struct expr_cell *c)
{
    return c->kind == VALUE_INT ? c->u.i : whole_of((int64_t)c->n, c->u.i);
}

static int order(double a, double b)
{
    return (a > b) - (a < b);
}

/* A double loses digits of an integer beyond 2^53, so the double is cut instead. */
static int compare_mixed(int64_t i, double f)
{
    if (f >= TWO_63) return -1;
    if (f < -TWO_63) return 1;
    int64_t whole = (int64_t)f;
    if (i != whole) return i > whole ? 1 : -1;
    return order(0, f - (double)whole);
}

/* A float beyond 2^63 is whole itself, and within 128 bits where it is near. */
static int compare_wide(const struct expr_cell *a, const struct expr_cell *b)
{
    double x = expr_cell_number(a), y = expr_cell_number(b);
    if (x != y) return order(x, y);
    __int128 i = a->kind == VALUE_FLOAT ? (__int128)x : expr_cell_whole_value(a);
    __int128 k = b->kind == VALUE_FLOAT ? (__int128)y : expr_cell_whole_value(b);
    return (i > k) - (i < k);
}

int expr_cell_compare(const struct expr_cell *a, const struct expr_cell *b)
{
    if (a->kind == VALUE_STRING) {
        int c = memcmp(a->u.s, b->u.s, a->n < b->n ? a->n : b->n);
        if (c) return c > 0 ? 1 : -1;
        return (a->n > b->n) - (a->n < b->n);
    }
    if (a->kind == VALUE_INT && b->kind == VALUE_INT)
        return (a->u.i > b->u.i) - (a->u.i < b->u.i);
    if (a->kind == VALUE_WIDE || b->kind == VALUE_WIDE) return compare_wide(a, b);
    if (a->kind == VALUE_INT) return compare_mixed(a->u.i, b->u.f);
    if (b->kind == VALUE_INT) return -compare_mixed(b->u.i, a->u.f);
    return order(a->u.f, b->u.f);
}

struct value expr_cell_value(const struct expr_cell *c)
{
    struct value v = {.kind = c->kind};
    if (c->kind == VALUE_INT || c->kind == VALUE_WIDE) v.i = c->u.i;
    if (c->kind == VALUE_WIDE) v.high = (int64_t)c->n;
    if (c->kind == VALUE_FLOAT) v.f = c->u.f;
    if (c->kind == VALUE_STRING) v.s = (struct text){c->u.s, c->n};
    return v;
}
