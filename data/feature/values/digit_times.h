/* Finds columns of times in digits that are probably misread. values_time() guesses the form of each
 * value on its own, so only the values of a column together can show that a guess is wrong. */
#ifndef MTPS_DATA_FEATURE_VALUES_DIGIT_TIMES_H
#define MTPS_DATA_FEATURE_VALUES_DIGIT_TIMES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/containers/buffer.h"
#include "common/base/text/text.h"

/* The ways in which a number can be read as a time. */
enum digit_reading {
    DIGITS_AS_SECONDS,
    DIGITS_AS_MILLISECONDS,
    DIGITS_AS_MICROSECONDS,
    DIGITS_AS_NANOSECONDS,
    DIGITS_AS_DATE,
    DIGITS_AS_YYMMDDHH,
    N_DIGIT_READINGS
};

/* What has been seen of one column of times written as numbers, to tell if they are misread. A zeroed struct is
 * ready. */
struct digit_times {
    /* The smallest and the largest absolute value that was read in each way (enum digit_reading), or 0 without any. */
    double low[N_DIGIT_READINGS], high[N_DIGIT_READINGS];
    uint64_t n_values;
    uint64_t hundreds;    /* shows how varied the values are: each sets bit (value / 100) % 61 */
    unsigned unfit_forms; /* a bit for each date format, such as yyyymmddhh, that some value does not fit */
    bool fits_no_form, has_fractions, has_placeholders;
};

/* Whether the number can be skipped, because adding it with digit_times_add() would not change the verdict. That is
 * so once every date format has been ruled out for the column, if the number has the size of a usual Unix time in
 * seconds or milliseconds. No number of that size is read as a time in any other way. */
static inline bool digit_times_ignore(const struct digit_times *d, double number)
{
    return d->fits_no_form && number >= 2e8 && (number < 1e10 || (number >= 5e11 && number < 9e12));
}

/* Each adds one value of a time column to the evidence in `d`. `seconds` is the Unix time that the value was read
 * as. A text that is no number is ignored. */
void digit_times_add(struct digit_times *d, double number, double seconds);
void digit_times_add_text(struct digit_times *d, struct text t, double seconds);

/* Returns the date format that all values fit, such as "yyyymmddhh", if they were not read in it; otherwise NULL.
 * Values up to 0 are placeholders, and need not fit it. */
const char *digit_times_misread_form(const struct digit_times *d);
/* Appends an expression that reads the digits of the expression `string` in a calendar form, such as "yyyymmddhh". */
void digit_times_spell(const char *form, const char *string, struct buffer *out);
/* Returns a text such as " + 0.5", which a warning advises the user to append to an expression that gives seconds. A
 * number with a fraction is never read as a date, so a result such as 20260105 can then not be mistaken for one.
 * `has_fractions` says that the values may have fractions already, and gives a much smaller addend. */
const char *digit_times_fraction(bool has_fractions);

/* Appends a warning if the values of the expression `time` are probably misread. It quotes no value, so all parts of
 * a log give the same text. */
void digit_times_describe(const struct digit_times *d, const char *time, struct buffer *out);

#endif
