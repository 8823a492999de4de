#include "data/feature/values/digit_times.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text/raw_text.h"
#include "data/feature/values/calendar.h"
#include "data/feature/values/values.h"

/* The ways to write a date or time in digits. Of two forms with the same length, the likelier comes first. */
static const struct calendar_form {
    const char *name;
    int64_t day;  /* a value divided by this gives its date, as 100 for yyyymmddhh */
    int64_t year; /* added to the written year to give the full one */
} FORMS[] = {{"yyyymmdd", 1, 0},
             {"yyyymmddhh", 100, 0},
             {"yyyymmddhhmm", 10000, 0},
             {"yyyymmddhhmmssfff", 1000000000, 0},
             {"yymmddhh", 100, 2000},
             {"yymmddhhmm", 10000, 2000},
             {"yymmddhhmmss", 1000000, 2000}};
enum { N_FORMS = sizeof FORMS / sizeof *FORMS };

/* ---- values ---- */

/* Whether the number's digits are a valid time in this form. Its seconds may be 60, because a double rounds the last
 * of 17 digits. */
static bool has_form(double number, const struct calendar_form *f)
{
    if (number >= 1e17 || floor(number) != number) return false;
    const int64_t date = (int64_t)number / f->day, year = f->year + date / 10000;
    if (year < (f->year ? 2010 : 1980) || year > 2039) return false;
    const int64_t clock = (int64_t)number % f->day * 1000000 / f->day;
    return calendar_has(year, date / 100 % 100, date % 100) && clock / 10000 < 24 && clock / 100 % 100 < 60 &&
           clock % 100 <= 60;
}

static enum digit_reading reading_of(double number, double seconds)
{
    if (seconds == number) return DIGITS_AS_SECONDS;
    if (seconds == number / 1e3) return DIGITS_AS_MILLISECONDS;
    if (seconds == number / 1e6) return DIGITS_AS_MICROSECONDS;
    if (seconds == number / 1e9) return DIGITS_AS_NANOSECONDS;
    const bool has_century = number >= 1e8 || (number >= 19e6 && number < 21010100);
    return has_century ? DIGITS_AS_DATE : DIGITS_AS_YYMMDDHH;
}

static void try_forms(struct digit_times *d, double number)
{
    for (size_t i = 0; i < N_FORMS; i++)
        if (!(d->unfit_forms >> i & 1) && !has_form(number, &FORMS[i])) d->unfit_forms |= 1U << i;
    d->fits_no_form = d->unfit_forms == (1U << N_FORMS) - 1;
    if (d->fits_no_form) return;
    d->n_values++;
    d->hundreds |= UINT64_C(1) << (uint64_t)number / 100 % 61;
}

void digit_times_add(struct digit_times *d, double number, double seconds)
{
    if (digit_times_ignore(d, number)) return;
    d->has_placeholders |= number <= 0;
    if (number == 0) return;
    if (!d->fits_no_form && number > 0) try_forms(d, number);
    const enum digit_reading r = reading_of(number, seconds);
    const double size = fabs(number);
    if (size < d->low[r] || d->low[r] == 0) d->low[r] = size;
    if (size > d->high[r]) d->high[r] = size;
    if (size < VALUES_EARLIEST_TIME) d->has_fractions |= (double)(int64_t)size != size;
}

void digit_times_add_text(struct digit_times *d, struct text t, double seconds)
{
    struct value v;
    double number;
    if (d->fits_no_form && (t.n == 10 || t.n == 13)) return;
    if (t.n > 4 && t.s[4] == '-') return; /* a shortcut for ISO dates */
    if (text_number(t, &v) && value_number(&v, &number)) digit_times_add(d, number, seconds);
}

/* ---- findings ---- */

/* Looks for two different time formats, such as yyyymmddhh and Unix seconds, that were each guessed for some values
 * of the column, although those values are of about the same size. One guess is then probably wrong. Returns whether
 * it has found such a pair. Unix seconds mixed with milliseconds are no such pair, since they differ in size, and
 * are read correctly. */
static bool find_two_readings(const struct digit_times *d, size_t *first, size_t *second)
{
    for (*first = 0; *first < N_DIGIT_READINGS; ++*first)
        for (*second = *first + 1; *second < N_DIGIT_READINGS; ++*second)
            if (d->low[*first] < 2 * d->high[*second] && d->low[*second] < 2 * d->high[*first]) return true;
    return false;
}

const char *digit_times_misread_form(const struct digit_times *d)
{
    /* A format is reported only if the column has at least FEWEST_VALUES values. One with a two-digit year also
     * needs FEWEST_HUNDREDS distinct values of number / 100, because Unix times within a few minutes of each other
     * can all fit it by chance. */
    enum { FEWEST_VALUES = 3, FEWEST_HUNDREDS = 9 };
    bool is_misread = d->high[DIGITS_AS_DATE] > 0 && d->high[DIGITS_AS_YYMMDDHH] > 0;
    for (size_t r = 0; r < DIGITS_AS_DATE; r++) is_misread |= d->high[r] >= 1e7;
    if (!is_misread || d->n_values < FEWEST_VALUES) return NULL;
    const bool is_varied = __builtin_popcountll(d->hundreds) >= FEWEST_HUNDREDS;
    for (size_t i = 0; i < N_FORMS; i++)
        if (!(d->unfit_forms >> i & 1) && (!FORMS[i].year || is_varied)) return FORMS[i].name;
    return NULL;
}

void digit_times_spell(const char *form, const char *string, struct buffer *out)
{
    const size_t n = strlen(form), n_date = strcspn(form, "h");
    buffer_printf(out, "concat(%ssubstr(%s, 0, %zu)", n_date == 6 ? "'20', " : "", string, n_date);
    const char *sign = " ::.";
    for (size_t at = n_date; at + 1 < n; at += 2, sign++)
        buffer_printf(out, ", '%c', substr(%s, %zu, %d)", *sign, string, at, *sign == '.' ? 3 : 2);
    buffer_puts(out, n == n_date + 2 ? ", ':00')" : ")");
}

const char *digit_times_fraction(bool has_fractions)
{
    return has_fractions ? " + 0.0000001" : " + 0.5";
}

void digit_times_describe(const struct digit_times *d, const char *time, struct buffer *out)
{
    static const char *const readings[] = {"seconds",     "milliseconds",     "microseconds",
                                           "nanoseconds", "dates (yyyymmdd)", "hours (yymmddhh)"};
    size_t first, second;
    char operand[256];
    const int n = (int)(strlen(time) - (raw_text_ends_with(time, " + 0") ? strlen(" + 0") : 0));
    const bool is_name = (int)strcspn(time, "+-*/%(") >= n;
    const char *form = digit_times_misread_form(d);
    if (form) {
        snprintf(operand, sizeof operand, is_name ? "%.*s" : "concat(%.*s)", n, time);
        buffer_printf(out,
                      "the values of the time '%s' look like %s, but are not read in that form; "
                      "if they have it, write ",
                      time, form);
        digit_times_spell(form, operand, out);
        return;
    }
    if (!find_two_readings(d, &first, &second)) return;
    buffer_printf(out, "the time '%s' is read in two ways, some values as %s and others as %s; ", time, readings[first],
                  readings[second]);
    if (d->low[first] < VALUES_EARLIEST_TIME && second >= DIGITS_AS_DATE)
        buffer_printf(out, "if all count seconds, write %.*s%s, because a number with a fraction is never a date", n,
                      time, digit_times_fraction(d->has_fractions));
    else
        buffer_printf(out, "convert it to seconds, for milliseconds with (%.*s) / 1000%s", n, time,
                      digit_times_fraction(true));
}
