/* Says how a draft reads its time, or why it cannot use one and what to do about that. */
#include <ctype.h>
#include <string.h>

#include "cli/init/columns/guess_vocabulary.h"
#include "cli/init/retrieval/guess_retrieval.h"
#include "cli/init/times/times.h"
#include "common/base/log.h"

#define NOT_USED "column '%s' is not used as the time, because "

static double percent_missing(const struct guess_profile *p)
{
    return 100 * (double)(p->rows - p->present + p->tokens) / (double)p->rows;
}

static void tell_used(const struct guess_column *c)
{
    if (c->has_parts)
        log_line(LOG_INFO, "init", "the time is %s, so a request gives its time in the same columns", c->formula);
    if (c->placeholder)
        log_line(LOG_WARN, "init", "the time '%s' has placeholders such as '%.40s', which the draft reads as missing",
                 c->name, c->placeholder);
    if (percent_missing(c->profile) > 0)
        log_line(LOG_WARN, "init",
                 "the time '%s' is missing in %.2g%% of the inspected rows; they are trained on, but "
                 "histories and counters leave them out",
                 c->name, percent_missing(c->profile));
}

static bool has_digits_of_date(const char *text)
{
    size_t n = 0;
    for (; *text; text++) n += isdigit((unsigned char)*text) != 0;
    return n >= 5;
}

/* For a column that seems to hold times but was not recognised as such, returns a value that could not be read as a
 * time. Otherwise NULL. */
static const char *obstacle(const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    if (c->time != TIME_NONE) return NULL;
    if (c->unread_time) return c->unread_time;
    if (guess_is_number(p) || !name_says(c->name, ROLE_TIME) || p->times[TIME_DATE] + p->times[TIME_TEXT]) return NULL;
    return p->words[0].text && has_digits_of_date(p->words[0].text) ? p->words[0].text : NULL;
}

/* Says why a column of times is not used, and returns whether there was something to say. */
static bool tell_unused(const struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    if (g->data.values.dates == DATES_OPEN && 10 * p->dates_unclear > p->values)
        log_line(LOG_WARN, "init",
                 NOT_USED "its dates may begin with the day or the month; "
                          "give --dates day_first or --dates month_first",
                 c->name);
    else if (times_are_of_day(c) && name_says(c->name, ROLE_TIME))
        log_line(LOG_WARN, "init", NOT_USED "it has only the time of day; add a column `date`", c->name);
    else if (obstacle(c))
        log_line(LOG_WARN, "init",
                 NOT_USED "it has values such as '%.60s'; write times from 1980 on in a form such as "
                          "2026-01-05T21:10:07+01:00, and leave unknown ones empty (docs/reference/values.md#times)",
                 c->name, obstacle(c));
    else if (c->time != TIME_NONE && !c->doubt && !times_cover_rows(c))
        log_line(LOG_WARN, "init",
                 NOT_USED "it is missing in %.2g%% of the rows; name it with --time to use it anyway%s", c->name,
                 percent_missing(p), guess_label_advice(g));
    else
        return false;
    return true;
}

/* Reports dates that are too far away to be used. Dates of birth look the same, so this is said only of a log that
 * has no other time. */
static bool tell_far_dates(const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    uint64_t usable = p->times[TIME_DATE] + p->times[TIME_TEXT];
    if (c->time != TIME_NONE || !usable || !name_says(c->name, ROLE_TIME)) return false;
    if (guess_few(p->values - p->tokens - usable, p->values)) return false;
    log_line(LOG_WARN, "init",
             NOT_USED "many of its dates are not from 1980 to 2039; remove those rows, or leave their dates empty",
             c->name);
    return true;
}

/* Warns if the time has only dates, and the unused column `c` may hold the time of day. Returns whether it has
 * warned. Numbers are not joined automatically, since 93005 may be 9:30:05, seconds since midnight, or a duration. */
static bool tell_unused_clock(const struct guess *g, const struct guess_column *date, const struct guess_column *c)
{
    bool is_short_number = guess_is_number(c->profile) && c->profile->high < 240000;
    if (!times_are_of_day(c) && !(is_short_number && guess_hints(c->name) & HINT_TIME)) return false;
    log_line(LOG_WARN, "init",
             "the time '%s' has only dates, so rows of the same day do not see each other; if '%s' is the time of day, "
             "give it the form 21:10:07 and name it with --time%s",
             date->name, c->name, guess_label_advice(g));
    return true;
}

/* Says that the parts of a date were not joined, and that the day alone would mix the months. */
static void tell_lone_day(const struct guess *g, const struct guess_column *day)
{
    if (day->time != TIME_OTHER || day->profile->high > 31 || !strcasestr(day->name, "day")) return;
    for (const struct guess_column *c = g->columns; c < g->columns + g->n_own; c++) {
        if (c == day || !strcasestr(c->name, "month") || c->profile->tally.n < 2) continue;
        log_line(LOG_WARN, "init",
                 "'%s' orders the events without '%s', so the months are mixed; "
                 "write the whole date into one column, as 2026-01-05",
                 day->name, c->name);
        return;
    }
}

void times_tell(const struct guess *g)
{
    const struct guess_column *used = g->when ? guess_find(g, g->when) : NULL;
    if (g->retrieval) used = g->retrieval->time.column;
    if (used && !used->join) tell_used(used);
    if (used) tell_lone_day(g, used);
    bool has_dates = used && used->time == TIME_DATE;
    if ((used && !has_dates && used->time != TIME_OTHER) || !(g->retrieval || g->impressions)) return;
    for (const struct guess_column *c = g->columns; c < g->columns + g->n_own; c++) {
        if (c == used || c->is_time_part || c->said == SAID_TOKEN || c->kind == GUESS_LABEL) continue;
        if ((has_dates && tell_unused_clock(g, used, c)) || tell_unused(g, c)) return;
        if (!used && tell_far_dates(c)) return;
    }
}
