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

/* Whether digit_times_add() of this number would change nothing. The usual Unix times in seconds and milliseconds
 * are far from all numbers that are read as times in another way. */
static inline bool digit_times_ignore(const struct digit_times *d, double number)
{
    return d->fits_no_form && number >= 2e8 && (number < 1e10 || (number >= 5e11 && number < 9e12));
}

/* Add a value of the column, with the seconds that it was read as. A text that is no number does not count. */
void digit_times_add(struct digit_times *d, double number, double seconds);
void digit_times_add_text(struct digit_times *d, struct text t, double seconds);

/* Returns the date format that all values fit, such as "yyyymmddhh", if they were not read in it; otherwise NULL.
 * Values up to 0 are placeholders, and need not fit it. */
const char *digit_times_misread_form(const struct digit_times *d);
/* Appends an expression that reads the digits of the expression `string` in a calendar form, such as "yyyymmddhh". */
void digit_times_spell(const char *form, const char *string, struct buffer *out);
/* Returns a text to append to an expression that gives seconds, so that its results are never mistaken for dates
 * such as 20260105. The text adds a fraction, which no date has. */
const char *digit_times_fraction(bool has_fractions);

/* Appends a warning if the values of the expression `time` are probably misread. It quotes no value, so all parts of
 * a log give the same text. */
void digit_times_describe(const struct digit_times *d, const char *time, struct buffer *out);

#endif
