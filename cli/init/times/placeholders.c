/* Finds date columns in which a value such as 1970-01-01 stands for "never", but which the draft would still read as
 * a real date. An earlier step of `mtps init`, times_prepare(), turns such values into missing ones, but not in side
 * tables, and only if they are a minority of their column. */
#include <math.h>

#include "cli/init/columns/guess_vocabulary.h"
#include "cli/init/times/times.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/calendar.h"
#include "data/feature/values/values.h"

/* Returns the seconds of one of the column's first distinct values, or NaN if it is no time. */
static double seconds_of(const struct guess *g, const char *text)
{
    double seconds;
    return values_time(&g->data.values, raw_text_of(text), &seconds) == VALUES_OK ? seconds : (double)NAN;
}

/* Whether distinct value i of a date column looks like a placeholder: it is no valid date, or lies over two years
 * before or after all other values. */
static bool stands_apart(const struct guess *g, const struct guess_profile *p, size_t i)
{
    const double two_years = 2 * 365.0 * CALENDAR_DAY_S, own = seconds_of(g, p->texts[i]);
    double first = (double)INFINITY, last = -first;
    for (size_t k = 0; k < SHOWN_TEXTS && p->texts[k]; k++) {
        if (k == i) continue;
        first = fmin(first, seconds_of(g, p->texts[k]));
        last = fmax(last, seconds_of(g, p->texts[k]));
    }
    return isfinite(first) && (isnan(own) || own < first - two_years || own > last + two_years);
}

const char *times_open_placeholder(const struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    const uint64_t values = p->values - p->tokens;
    uint64_t times = p->dates_unclear + p->times[TIME_DATE] + p->times[TIME_TEXT];
    /* A number that looks like a Unix time may be an id, so it counts as a time only if the column's name suggests
     * one. */
    if (guess_hints(c->name) & (HINT_TIME | HINT_DAY) || name_tells_origin(c->name))
        times += p->times[TIME_SECONDS] + p->times[TIME_MILLIS];
    for (size_t i = 0; times && i < p->tally.n; i++) {
        const uint64_t n = p->tally.v[i].n;
        const char *text = i < SHOWN_TEXTS ? p->texts[i] : NULL;
        if (50 * n < values || n > values || 2 * times < values - n) continue;
        if (text && guess_token(raw_text_of(text)) != SIZE_MAX) continue;
        /* Skips values that are rarer than the average of the others, since a placeholder is frequent. */
        if (n * (p->tally.n - 1) < values - n) continue;
        /* The column's statistics keep the texts of only its first few distinct values, so a later value cannot be
         * parsed here. It is taken for the "never" value if it fills most of the cells that could not be read as
         * times. */
        if (!text && times + n <= values && times + 2 * n > values) return "";
        if (text && p->tally.n > 3 && stands_apart(g, p, i)) return text;
    }
    return NULL;
}
