/* Days of the proleptic Gregorian calendar, counted from 1970-01-01 in eras of 400 years
 * that begin on March 1st. */
#ifndef MTPS_DATA_FEATURE_VALUES_CALENDAR_H
#define MTPS_DATA_FEATURE_VALUES_CALENDAR_H

#include <stdbool.h>
#include <stdint.h>

enum { CALENDAR_DAY_S = 86400, CALENDAR_HOUR_S = 3600 };

/* Returns *x / unit, rounded down, and leaves the remainder in *x. */
static inline int64_t calendar_take(int64_t *x, int64_t unit)
{
    const int64_t times = *x / unit - (*x % unit < 0);
    *x = *x % unit + (*x % unit < 0 ? unit : 0);
    return times;
}

static inline int64_t calendar_days(int64_t year, int64_t month, int64_t day)
{
    if (month <= 2) year--;
    int64_t era = (year >= 0 ? year : year - 399) / 400;
    int64_t year_of_era = year - era * 400;
    int64_t day_of_year = (153 * (month + (month > 2 ? -3 : 9)) + 2) / 5 + day - 1;
    int64_t day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
    return era * 146097 + day_of_era - 719468;
}

/* The inverse of calendar_days(), as yyyymmdd. */
static inline int64_t calendar_date(int64_t days)
{
    days += 719468;
    int64_t era = (days >= 0 ? days : days - 146096) / 146097;
    int64_t day_of_era = days - era * 146097;
    int64_t year_of_era = (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
    int64_t day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    int64_t shifted = (5 * day_of_year + 2) / 153;
    int64_t day = day_of_year - (153 * shifted + 2) / 5 + 1;
    int64_t month = shifted < 10 ? shifted + 3 : shifted - 9;
    int64_t year = year_of_era + era * 400 + (month <= 2);
    return year * 10000 + month * 100 + day;
}

/* Whether the date exists. */
static inline bool calendar_has(int64_t year, int64_t month, int64_t day)
{
    if (month < 1 || month > 12 || day < 1 || day > 31) return false;
    return calendar_date(calendar_days(year, month, day)) == year * 10000 + month * 100 + day;
}

#endif
