/* hour, weekday, date, seconds: of seconds since 1970-01-01 00:00 UTC, or of a text
 * "2022-04-25", "20220425", with " 13:45:00" or "T13:45" behind. Leap seconds do
 * not exist here. */
#include <math.h>

#include "data/feature/values/calendar.h"
#include "data/feature/expr/expr_code.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/values.h"

/* n digits at *at, which moves on. */
static bool take_digits(struct text *t, size_t n, int64_t *out)
{
    if (t->n < n) return false;
    *out = 0;
    for (size_t i = 0; i < n; i++) {
        unsigned digit = (unsigned)(unsigned char)t->s[i] - '0';
        if (digit > 9) return false;
        *out = 10 * *out + (int64_t)digit;
    }
    t->s += n;
    t->n -= n;
    return true;
}

static bool take(struct text *t, char c)
{
    if (t->n == 0 || t->s[0] != c) return false;
    t->s++;
    t->n--;
    return true;
}

/* "13", "13:45", "13:45:07", "13:45:07.25": seconds of the day. */
static bool take_clock(struct text *t, int64_t *seconds)
{
    int64_t hour, minute = 0, second = 0;
    if (!take_digits(t, 2, &hour) || hour > 23) return false;
    if (take(t, ':') && (!take_digits(t, 2, &minute) || minute > 59)) return false;
    if (take(t, ':') && (!take_digits(t, 2, &second) || second > 59)) return false;
    if (take(t, '.')) {
        int64_t digit;
        while (take_digits(t, 1, &digit)) {
        }
    }
    *seconds = hour * CALENDAR_HOUR_S + minute * 60 + second;
    return true;
}

static bool seconds_of_text(struct text t, int64_t *seconds)
{
    static const char lengths[] = {31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int64_t year, month, day, clock = 0;
    if (!take_digits(&t, 4, &year)) return false;
    bool dashes = take(&t, '-');
    if (!take_digits(&t, 2, &month) || month < 1 || month > 12) return false;
    if (dashes && !take(&t, '-')) return false;
    if (!take_digits(&t, 2, &day) || day < 1 || day > lengths[month - 1]) return false;
    int64_t days = calendar_days(year, month, day);
    if (calendar_date(days) != year * 10000 + month * 100 + day) return false;
    if (t.n && !((take(&t, ' ') || take(&t, 'T')) && take_clock(&t, &clock)))
        return false;
    *seconds = days * CALENDAR_DAY_S + clock;
    return t.n == 0;
}

/* Years 0 to 9999, so that a date has eight digits at most. */
static bool seconds_of(const struct expr_cell *c, double *out)
{
    int64_t seconds;
    if (c->kind == VALUE_STRING) {
        if (!seconds_of_text((struct text){c->u.s, c->n}, &seconds)) return false;
        *out = (double)seconds;
        return true;
    }
    *out = expr_cell_number(c);
    return *out >= -62167219200.0 && *out < 253402300800.0;
}

/* *out false: it is missing. */
static enum status read_time(const struct values_cfg *values, struct expr_scratch *s, const struct expr_cell *c,
                             double *seconds, bool *out, struct error *err)
{
    if (!values_normalized(values)) {
        static const struct values_cfg normalized = {.reading = READ_NORMALIZED};
        struct text unread = {c->u.s, c->n};
        *out = seconds_of(c, seconds);
        if (!*out && c->kind == VALUE_STRING && values_time(&normalized, unread, seconds) != VALUES_INVALID)
            expr_text_unread(s, unread);
        return ST_OK;
    }
    struct text t = {c->u.s, c->n};
    bool text = c->kind == VALUE_STRING;
    enum values_result fit = text ? values_time(values, t, seconds) : values_time_of_number(expr_cell_number(c), seconds);
    *out = fit == VALUES_OK;
    if (!text || fit == VALUES_OK || fit == VALUES_NONE) return ST_OK;
    char shown[160];
    raw_text_print(t, 40, shown, sizeof shown);
    return error_set(err, ST_DATA, "'%s': %s", shown, values_why(fit, true));
}

enum status expr_time(const struct expr *e, const struct expr_instr *at, struct expr_scratch *s,
                      const struct expr_cell *args, struct expr_cell *out, struct error *err)
{
    const enum expr_op op = (enum expr_op)at->op;
    double seconds, offset = at->n_args == 2 ? expr_cell_number(&args[1]) : 0;
    bool there;
    TRY(read_time(e->values, s, &args[0], &seconds, &there, err));
    if (!there || !(offset >= -24 && offset <= 24)) {
        *out = expr_cell_missing();
        return ST_OK;
    }
    expr_watch_read_time(s, e, at->arg, &args[0], seconds);
    int64_t t = (int64_t)floor(seconds + offset * CALENDAR_HOUR_S);
    int64_t days = t / CALENDAR_DAY_S - (t % CALENDAR_DAY_S < 0), of_day = t - days * CALENDAR_DAY_S;
    if (op == OP_SECONDS)
        *out = expr_cell_float(seconds);
    else if (op == OP_HOUR)
        *out = expr_cell_int(of_day / CALENDAR_HOUR_S);
    else if (op == OP_DATE)
        *out = expr_cell_int(calendar_date(days));
    else
        *out = expr_cell_int(((days + 3) % 7 + 7) % 7); /* 1970-01-01 was a Thursday: 3 */
    return ST_OK;
}

/* ---- order ---- */

/* A date with a year of four digits. A number does not count, and nor does a version such as
 * 1.2.10, although either can be read as a time. */
static bool may_spell_date(struct text t)
{
    struct value number;
    size_t digits = 0;
    for (size_t i = 0; i < t.n && digits < 4; i++) digits = t.s[i] >= '0' && t.s[i] <= '9' ? digits + 1 : 0;
    return digits == 4 && !text_number(t, &number);
}

static bool is_time(enum values_result fit)
{
    return fit == VALUES_OK || fit == VALUES_AMBIGUOUS;
}

enum status expr_order_texts(const struct values_cfg *values, struct text a, struct text b, int *order,
                             struct error *err)
{
    const struct expr_cell first = expr_cell_string(a.s, a.n), second = expr_cell_string(b.s, b.n);
    *order = expr_cell_compare(&first, &second);
    if (*order == 0 || !(may_spell_date(a) || may_spell_date(b))) return ST_OK;
    double x, y;
    enum values_result fit_a = values_time(values, a, &x), fit_b = values_time(values, b, &y);
    if (fit_a == VALUES_OK && fit_b == VALUES_OK) {
        *order = (x > y) - (x < y);
        return ST_OK;
    }
    if (!is_time(fit_a) || !is_time(fit_b) || !values_normalized(values)) return ST_OK;
    char shown[160];
    raw_text_print(fit_a == VALUES_AMBIGUOUS ? a : b, 40, shown, sizeof shown);
    return error_set(err, ST_DATA, "'%s': %s", shown, values_why(VALUES_AMBIGUOUS, true));
}
