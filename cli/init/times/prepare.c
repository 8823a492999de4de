/* Reads the columns that may hold times to the end of the files. In a sorted log, placeholder dates and the first
 * day above 12, which tells day from month, may lie far from the first rows. */
#include <math.h>
#include <string.h>

#include "cli/init/columns/guess_vocabulary.h"
#include "cli/init/columns/guess_words.h"
#include "cli/init/times/times.h"
#include "common/base/log.h"
#include "common/base/os/control_group.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/calendar.h"
#include "data/feature/values/digit_times.h"
#include "data/feature/values/values.h"

/* Unix times that bound the plausible dates. A clock that was never set shows 1970, and a 32-bit Unix time ends on
 * 2038-01-19. */
static const double YEAR_1902 = -2145916800.0, YEAR_1971 = 31536000.0, YEAR_1980 = 315532800.0,
                    END_OF_32_BITS = 2147472000.0, YEAR_2099 = 4070908800.0;

struct span {
    double first, last;
};

struct time_census {
    struct guess_column *c;
    /* Counts of the column's values: valid times, dates in which day and month could be swapped, placeholders such
     * as 9999-12-31, other implausible times such as those of 1975, and texts that are no time. */
    uint64_t real, ambiguous, placeholders, unlikely, unreadable;
    uint64_t day_first, month_first; /* dates that prove the day, or the month, to come first */
    struct span by_day, by_month;    /* the span of the ambiguous dates, read day first and month first */
    bool has_early, has_small_numbers;
    double first_late; /* the earliest time that is too late; INFINITY if none is */
    const char *odd_text;
    struct digit_times digits;
};

struct time_scan {
    struct guess *g;
    struct time_census *v;
    const char **names;
    size_t n;
};

/* ---- the scan ---- */

static bool is_placeholder(double seconds)
{
    /* Recognises 9999-12-31 given in Unix seconds. That number is so large that it was read as milliseconds, so
     * `seconds` is 1,000 times too small. */
    const double end_of_9999 = 253402300800.0;
    if (fabs(1000 * seconds - end_of_9999) <= 366.0 * CALENDAR_DAY_S) return true;
    return seconds < YEAR_1902 || seconds >= YEAR_2099 || (seconds >= -CALENDAR_DAY_S && seconds < YEAR_1971) ||
           (seconds >= END_OF_32_BITS && seconds < END_OF_32_BITS + CALENDAR_DAY_S);
}

static void widen(struct span *s, double seconds)
{
    *s = (struct span){fmin(s->first, seconds), fmax(s->last, seconds)};
}

static void count_order(struct time_census *k, struct text t, bool is_ambiguous)
{
    double by_day, by_month;
    bool day = values_time(&(struct values_cfg){.dates = DATES_DAY_FIRST}, t, &by_day) == VALUES_OK;
    bool month = values_time(&(struct values_cfg){.dates = DATES_MONTH_FIRST}, t, &by_month) == VALUES_OK;
    k->day_first += day && !month;
    k->month_first += month && !day;
    if (!is_ambiguous || !day || !month || is_placeholder(by_day)) return;
    widen(&k->by_day, by_day);
    widen(&k->by_month, by_month);
}

static void count_odd_time(struct guess *g, struct time_census *k, struct text t, double seconds)
{
    k->placeholders += is_placeholder(seconds);
    k->unlikely += !is_placeholder(seconds);
    k->has_early |= seconds < YEAR_1980;
    if (seconds >= YEAR_1980) k->first_late = fmin(k->first_late, seconds);
    if (!k->odd_text) k->odd_text = guess_keep(g, t);
}

static void count_value(struct guess *g, struct time_census *k, struct text t)
{
    double seconds = 0;
    enum values_result result = values_time(&g->data.values, t, &seconds);
    if (result == VALUES_OK && !k->digits.fits_no_form) digit_times_add_text(&k->digits, t, seconds);
    bool may_begin_with_day = t.n > 2 && (strchr("/-", t.s[1]) || strchr("/-", t.s[2]));
    if (g->data.values.dates == DATES_OPEN && (may_begin_with_day || result == VALUES_AMBIGUOUS))
        count_order(k, t, result == VALUES_AMBIGUOUS);
    if (result == VALUES_OK && seconds >= YEAR_1980 && seconds < END_OF_32_BITS) {
        k->real++;
        guess_note_time(k->c->profile, seconds);
    } else if (result == VALUES_AMBIGUOUS) {
        k->ambiguous++;
    } else if (guess_token(t) != SIZE_MAX) {
        return;
    } else if (result == VALUES_INVALID || (result == VALUES_TOO_SMALL && k->c->profile->high < YEAR_1980)) {
        if (!k->unreadable++) k->c->unread_time = guess_keep(g, t);
    } else {
        struct value number;
        if (result == VALUES_TOO_SMALL && text_number(t, &number))
            k->has_small_numbers |= value_number(&number, &seconds);
        count_odd_time(g, k, t, seconds);
    }
}

static enum status put_row(void *arg, const struct raw_row *row, struct row_block *b, UNUSED struct error *err)
{
    const struct time_scan *s = arg;
    row_put_fields(b, row, s->n);
    return ST_OK;
}

static bool count_column(void *arg, size_t i, const struct row_block *b)
{
    const struct time_scan *s = arg;
    const char *at = b->streams[i].text;
    struct text t;
    for (size_t row = 0; row < b->n_rows; row++)
        if (row_get_first(&at, &t)) count_value(s->g, &s->v[i], t);
    return true;
}

static bool may_be_read_as_time(const struct guess_column *c, const struct guess_request *q)
{
    if (c->is_time_part || (c->said != SAID_NOTHING && c->said != SAID_FLOAT)) return false;
    return !guess_contains(q->labels.v, q->labels.n, c->name);
}

static bool may_hold_times(const struct guess_column *c, const struct guess_request *q)
{
    const struct guess_profile *p = c->profile;
    if (!may_be_read_as_time(c, q)) return false;
    uint64_t n = p->dates_unclear;
    for (size_t form = 0; form < TIME_OTHER; form++) n += p->times[form];
    if (name_says(c->name, ROLE_TIME) || (q->time && !strcmp(q->time, c->name))) return n || p->high >= YEAR_1980;
    /* Without a telling name, numbers in the range of Unix times may as well be ids or quantities. They count as
     * times only if they mostly grow through the files. */
    bool may_be_other =
        guess_is_number(p) && (guess_hints(c->name) & (HINT_ID | HINT_NUMBER) || 4 * p->falls > p->numbers);
    return 2 * n > p->values && !may_be_other;
}

static enum status scan(struct time_scan *s, const struct guess_request *q, struct error *err)
{
    const double never = (double)INFINITY;
    struct guess *g = s->g;
    s->n = 0;
    for (struct guess_column *c = g->columns; c < g->columns + g->n_own; c++) {
        if (!may_hold_times(c, q)) continue;
        s->names[s->n] = c->name;
        s->v[s->n++] =
            (struct time_census){.c = c, .by_day = {never, -never}, .by_month = {never, -never}, .first_late = never};
    }
    if (!s->n) return ST_OK;
    struct data_cfg data = g->data;
    data.n_joins = 0;
    struct row_sample sample = {.most_rows = ROW_SAMPLE_ALL,
                                .columns = s->names,
                                .n_columns = s->n,
                                .consumers = {s->n, s->n, usable_cores(), put_row, count_column},
                                .arg = s};
    return times_sample(g, &data, &sample, NULL, err);
}

/* ---- the order of day and month ---- */

/* Returns whether the log writes the day or the month first, as dates such as 25/01/2026 prove; DATES_OPEN if none
 * does, or if both orders occur (*is_mixed). Even a log without ambiguous dates needs the setting, because later
 * requests will have some, such as 02/03/2026. */
static enum date_order proven_order(const struct time_scan *s, bool *is_mixed)
{
    uint64_t days = 0, months = 0;
    for (size_t i = 0; i < s->n; i++) {
        days += s->v[i].day_first;
        months += s->v[i].month_first;
    }
    for (size_t i = s->g->n_own; i < s->g->n_columns && days + months; i++) {
        days += s->g->columns[i].profile->day_first;
        months += s->g->columns[i].profile->month_first;
    }
    *is_mixed = days && months;
    if (*is_mixed || days == months) return DATES_OPEN;
    return days ? DATES_DAY_FIRST : DATES_MONTH_FIRST;
}

/* Guesses the order of day and month: a log of neighbouring days is likelier than one with a single day of each
 * month. */
static enum date_order likely_order(const struct time_census *k)
{
    const double twelve_days = 12.0 * CALENDAR_DAY_S;
    bool by_day = k->by_day.last - k->by_day.first <= twelve_days;
    bool by_month = k->by_month.last - k->by_month.first <= twelve_days;
    if (by_day == by_month) return DATES_OPEN;
    log_line(LOG_WARN, "init",
             "the dates of '%s', such as '%.40s', do not prove whether the day or the month comes first; the draft "
             "takes the %s, which gives neighbouring days; if that is wrong, give --dates %s_first",
             k->c->name, k->c->profile->texts[0], by_day ? "day" : "month", by_day ? "month" : "day");
    return by_day ? DATES_DAY_FIRST : DATES_MONTH_FIRST;
}

static enum status settle_dates(struct time_scan *s, const struct guess_request *q, struct error *err)
{
    enum date_order *order = &s->g->data.values.dates;
    bool is_mixed, has_ambiguous = false;
    if (*order != DATES_OPEN) return ST_OK;
    *order = proven_order(s, &is_mixed);
    for (const struct time_census *k = s->v; k < s->v + s->n; k++) {
        if (!k->ambiguous) continue;
        has_ambiguous = true;
        if (*order == DATES_OPEN && !is_mixed) *order = likely_order(k);
        if (*order == DATES_OPEN && k->ambiguous > k->real && q->time && !strcmp(q->time, k->c->name))
            return error_set(err, ST_USAGE,
                             "--time: the dates of '%s' may begin with the day or the month; "
                             "give --dates day_first or --dates month_first",
                             q->time);
    }
    if (*order == DATES_OPEN || !has_ambiguous) return ST_OK;
    TRY(guess_profile_again(s->g, q->rows, err));
    return scan(s, q, err);
}

/* ---- dates in digits ---- */

/* Gives each column of digits such as 2026010521, which would be misread, an expression that spells the time out.
 * Returns whether there is such a column. */
static bool spell_out_digits(const struct time_scan *s)
{
    bool has_changed = false;
    for (const struct time_census *k = s->v; k < s->v + s->n; k++) {
        const char *form = digit_times_misread_form(&k->digits);
        if (!form || !guess_is_number(k->c->profile) || k->c->formula || k->c->is_time_part) continue;
        const char *name = guess_quoted(s->g, k->c->name);
        struct buffer b = {0};
        if (k->digits.has_placeholders) buffer_printf(&b, "if(%s < '1', missing, ", name);
        digit_times_spell(form, name, &b);
        if (k->digits.has_placeholders) buffer_puts(&b, ")");
        k->c->formula = guess_take(s->g, &b);
        buffer_close(&b);
        has_changed = k->c->has_parts = true;
    }
    return has_changed;
}

bool times_are_serial(const struct guess_column *c)
{
    enum { DAY_OF_1980 = 29221, DAY_OF_2040 = 51136 };
    const struct guess_profile *p = c->profile;
    const unsigned hints = guess_hints(c->name);
    const bool is_moment = hints & HINT_TIME && !(hints & (HINT_NUMBER | HINT_AMOUNT)) && p->whole < p->numbers;
    return (hints & HINT_DAY || is_moment) && guess_is_number(p) && p->usual_low >= DAY_OF_1980 &&
           p->usual_high < DAY_OF_2040 && p->tally.n > 1;
}

/* Day 25569 is 1970-01-01. */
const char *times_serial_formula(struct guess *g, const struct guess_column *c)
{
    const char *seconds = guess_print(g, "round((%s - 25569) * 86400)", guess_quoted(g, c->name));
    return c->profile->whole < c->profile->numbers ? seconds : guess_print(g, "date(%s)", seconds);
}

/* Gives each column of a spreadsheet's day numbers an expression that converts them. Returns whether there is such a
 * column. */
static bool convert_serial_dates(struct guess *g, const struct guess_request *q)
{
    bool has_changed = false;
    for (struct guess_column *c = g->columns; c < g->columns + g->n_own; c++) {
        if (!may_be_read_as_time(c, q) || c->formula || !times_are_serial(c)) continue;
        c->formula = times_serial_formula(g, c);
        has_changed = true;
    }
    return has_changed;
}

/* ---- placeholders ---- */

/* Whether the time column has placeholders, such as 9999-12-31, to turn into missing values. It is false if many of
 * its other values are implausible times too, since the column may then hold dates of birth or large quantities,
 * which must not be changed. */
static bool has_placeholders(const struct time_census *k)
{
    return k->odd_text && k->placeholders < k->real && guess_few(k->unlikely, k->real) &&
           guess_few(k->unreadable + k->ambiguous, k->real);
}

static void hide_placeholders(struct guess *g, const struct time_census *k)
{
    struct guess_column *c = k->c;
    const char *time = times_expression(g, c), *is_real = NULL;
    /* If some values are small numbers, such as 0, date() gets the column as a number. As a text, such a value is no
     * valid date, and would make its row a bad row. */
    const char *date = k->has_small_numbers ? guess_print(g, "%s + 0", time) : times_text(g, c);
    if (k->has_early) is_real = guess_print(g, "date(%s) >= 19800101", date);
    if (isfinite(k->first_late)) {
        long long end = calendar_date((int64_t)fmin(k->first_late, YEAR_2099) / CALENDAR_DAY_S);
        is_real = guess_append(g, is_real, " and ", guess_print(g, "date(%s) < %lld", date, end));
    }
    c->formula = guess_print(g, "if(%s, %s, missing)", is_real, time);
    c->placeholder = k->odd_text;
}

/* ---- the whole ---- */

enum status times_prepare(struct guess *g, struct guess_request *q, struct error *err)
{
    struct time_scan s = {.g = g};
    if (source_is_sparse(g->data.train.format) || g->data.train.format == SOURCE_SLOT) return ST_OK;
    s.v = arena_take(g->arena, g->n_columns, sizeof *s.v);
    s.names = arena_take(g->arena, g->n_columns, sizeof *s.names);
    if (!s.v || !s.names) return guess_no_memory(err);
    TRY(scan(&s, q, err));
    TRY(settle_dates(&s, q, err));
    const bool has_joined = times_join_parts(g, q) != NULL;
    const bool has_serial_dates = convert_serial_dates(g, q);
    if (spell_out_digits(&s) || has_joined || has_serial_dates) {
        TRY(guess_profile_again(g, q->rows, err));
        TRY(scan(&s, q, err));
    }
    bool has_changed = false;
    for (const struct time_census *k = s.v; k < s.v + s.n; k++) {
        if (!has_placeholders(k)) continue;
        hide_placeholders(g, k);
        has_changed = true;
    }
    return has_changed ? guess_profile_again(g, q->rows, err) : ST_OK;
}

/* Nearly all rows must have a value, because a column with gaps may be the time of an outcome, such as a click. If
 * the column's name shows that it is the row's own time, up to a tenth of the rows may lack a value. */
bool times_cover_rows(const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    uint64_t lacking = p->rows - p->present + p->tokens;
    WORD_LIST(outcomes, "click", "clicked");
    struct words w;
    words_split(c->name, &w);
    bool is_of_row = c->has_parts || (name_says(c->name, ROLE_TIME) == NAME_PLAIN && !word_is_one_of(w.v[0], outcomes));
    return guess_few(lacking, p->rows) || (is_of_row && !c->join && 10 * lacking <= p->rows);
}
