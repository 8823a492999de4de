/* Finds a time that is spread over several columns: a date, or a year, a month and a day, and
 * perhaps a time of day, or an hour, a minute and a second. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "cli/init/columns/guess_vocabulary.h"
#include "cli/init/columns/guess_words.h"
#include "cli/init/times/times.h"
#include "common/base/text/raw_text.h"
#include "data/feature/values/calendar.h"
#include "data/feature/values/values.h"

enum unit { YEAR, MONTH, DAY, HOUR, MINUTE, SECOND, N_UNITS };

static const struct {
    const char *words[4];
    double most;
    const char *separator; /* the text before this column in the joined time */
} units[N_UNITS] = {[YEAR] = {{"year", "yr", "yyyy"}, 9999, NULL},  [MONTH] = {{"month", "mon", "mm"}, 12, "-"},
                    [DAY] = {{"day", "dd", "dayofmonth"}, 31, "-"}, [HOUR] = {{"hour", "hr", "hourofday"}, 23, " "},
                    [MINUTE] = {{"minute", "min"}, 59, ":"},        [SECOND] = {{"second", "sec"}, 60, ":"}};

/* The columns that could be one part of a time. They are listed once, because a wide table has many dates to complete. */
struct candidates {
    struct candidate {
        struct guess_column *column;
        const char *stem; /* the name without its ending; NULL for a time of day without a known one */
    } * v;
    size_t n;
};
enum { CLOCK = N_UNITS, N_KINDS }; /* the kinds of parts: year to second, then CLOCK, a time of day such as 21:10 */

struct time_parts {
    struct guess *g;
    const struct guess_request *q;
    const struct candidates *candidates; /* [N_KINDS] the columns that could be the year, the month and so on */
    struct guess_column *v[N_UNITS];
    size_t n;
    const char *stem;      /* what the names share: "order" for order_date and order_time */
    const char *arguments; /* the arguments of the concat() that joins the parts */
};

/* ---- single columns ---- */

/* Whether appending the column's values to the text `before`, such as a date, gives valid times that are multiples
 * of `step` seconds. The column's first few values are tried, and over three quarters must pass. */
static bool reads_after(const struct guess_column *c, const struct values_cfg *cfg, const char *before, double step)
{
    size_t n = 0, n_read = 0;
    for (; n < SHOWN_TEXTS && c->profile->texts[n]; n++) {
        char text[128];
        double seconds;
        (void)snprintf(text, sizeof text, "%s%s", before, c->profile->texts[n]);
        n_read += values_time(cfg, raw_text_of(text), &seconds) == VALUES_OK && fmod(floor(seconds), step) == 0;
    }
    return 4 * n_read > 3 * n;
}

bool times_are_of_day(const struct guess_column *c)
{
    bool is_duration = guess_hints(c->name) & (HINT_NUMBER | HINT_AMOUNT);
    return !is_duration && 10 * c->profile->numbers < c->profile->values && reads_after(c, NULL, "2000-01-01 ", 1);
}

/* Whether the column holds dates without a time of day. Data frames write a date as its midnight. */
static bool holds_dates(const struct guess *g, const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    if (2 * p->times[TIME_DATE] > p->values) return true;
    return 2 * p->times[TIME_TEXT] > p->values && reads_after(c, &g->data.values, "", CALENDAR_DAY_S);
}

static bool holds_unit(const struct guess_profile *p, enum unit unit)
{
    if (unit == MONTH && !p->numbers && p->words[0].text) {
        char date[64];
        double seconds;
        (void)snprintf(date, sizeof date, "2000-%s-1", p->words[0].text);
        return values_time(NULL, raw_text_of(date), &seconds) == VALUES_OK;
    }
    if (!guess_is_number(p) || p->low < 0 || p->usual_high > units[unit].most) return false;
    if (unit == YEAR && p->usual_low < 1900) return false;
    /* A day of the week, or a month that counts from 0, would give no date. */
    if (unit <= DAY && p->usual_low < 1) return false;
    return unit == SECOND || p->whole == p->numbers;
}

/* The letters of the name without the first of these endings that it has, or NULL. */
static const char *stem_of(struct guess *g, const char *name, const char *const *endings)
{
    struct words w;
    words_split(name, &w);
    for (; *endings; endings++)
        if (raw_text_ends_with(w.joined, *endings))
            return guess_print(g, "%.*s", (int)(strlen(w.joined) - strlen(*endings)), w.joined);
    return NULL;
}

/* Whether a column with this name stem, such as "order" in order_date, tells when the row's own event happened.
 * Stems such as "birth", "release" and "delivery" name other times. */
static bool is_stem_of_event(const char *stem)
{
    WORD_LIST(stems, "", "event", "log", "order", "invoice", "transaction", "purchase", "sale", "visit", "view",
              "click", "request", "impression", "rating", "review", "action", "local", "utc", "date", "time");
    return word_is_one_of(stem, stems);
}

static bool is_free(const struct time_parts *t, const struct guess_column *c)
{
    const struct guess_request *q = t->q;
    const char *const roles[] = {q->user, q->item, q->session, q->event, q->group};
    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++)
        if (roles[i] && !strcmp(roles[i], c->name)) return false;
    if (c->join || (c->of_path && q->eval.n)) return false;
    return c->said == SAID_NOTHING && 10 * c->profile->present >= 9 * c->profile->rows &&
           !guess_contains(q->labels.v, q->labels.n, c->name);
}

/* Lists the columns that could be this `kind` of part of a time, such as the month. False if memory runs out. */
static bool list_candidates(const struct time_parts *t, size_t kind, struct candidates *out)
{
    WORD_LIST(endings, "time", "timeofday", "timestamp", "timeutc", "clock", "hour", "tm");
    struct guess *g = t->g;
    if (!ARENA_ARRAY(g->arena, out->v, g->n_columns + 1)) return false;
    for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        if (!is_free(t, c) || !(kind == CLOCK ? times_are_of_day(c) : holds_unit(c->profile, kind))) continue;
        const char *stem = stem_of(g, c->name, kind == CLOCK ? endings : units[kind].words);
        if (stem || kind == CLOCK) out->v[out->n++] = (struct candidate){c, stem};
    }
    return true;
}

/* ---- the parts of one time ---- */

static bool shares_stem(const struct time_parts *t, const char *stem)
{
    return !strcmp(stem, t->stem) || (!*stem && is_stem_of_event(t->stem)) || (!*t->stem && is_stem_of_event(stem));
}

static void add_part(struct time_parts *t, struct guess_column *c, enum unit unit)
{
    t->v[t->n++] = c;
    t->arguments =
        guess_print(t->g, "%s, \"%s\", %s", t->arguments, units[unit].separator, guess_quoted(t->g, c->name));
}

static bool add_unit(struct time_parts *t, enum unit unit)
{
    const struct candidates *all = &t->candidates[unit];
    for (const struct candidate *c = all->v; c < all->v + all->n; c++) {
        if (!shares_stem(t, c->stem)) continue;
        add_part(t, c->column, unit);
        return true;
    }
    return false;
}

/* Adds a column with the time of day to the date. Names in other languages have no known ending, so the column after
 * the date counts too. */
static bool add_time_of_day(struct time_parts *t)
{
    const struct candidates *all = &t->candidates[CLOCK];
    for (const struct candidate *c = all->v; c < all->v + all->n; c++) {
        bool is_asked = t->q->time && !strcmp(t->q->time, c->column->name);
        bool belongs = c->stem ? shares_stem(t, c->stem) : c->column == t->v[t->n - 1] + 1;
        if (!belongs && !(is_asked && is_stem_of_event(t->stem))) continue;
        add_part(t, c->column, HOUR);
        return true;
    }
    return false;
}

static bool add_date(struct time_parts *t, struct guess_column *first)
{
    WORD_LIST(endings, "date", "dateutc", "day", "dt", "ds");
    struct guess *g = t->g;
    t->v[t->n++] = first;
    const bool is_serial = times_are_serial(first) && first->profile->whole == first->profile->numbers;
    if (is_serial || holds_dates(g, first)) {
        const char *stem = stem_of(g, first->name, endings);
        t->stem = stem ? stem : "";
        t->arguments = is_serial ? times_serial_formula(g, first)
                                 : guess_print(g, "date(concat(%s))", guess_quoted(g, first->name));
        return true;
    }
    t->stem = stem_of(g, first->name, units[YEAR].words);
    t->arguments = guess_quoted(g, first->name);
    return t->stem && holds_unit(first->profile, YEAR) && first->profile->usual_mean >= 1980 && add_unit(t, MONTH) &&
           add_unit(t, DAY);
}

/* Returns whether this column and others form one time, as a date and a time of day do. */
static bool find_parts(struct time_parts *t, struct guess_column *first)
{
    if (!is_free(t, first) || !add_date(t, first)) return false;
    bool has_clock = add_time_of_day(t);
    if (!has_clock && add_unit(t, HOUR)) {
        if (add_unit(t, MINUTE))
            (void)add_unit(t, SECOND);
        else
            t->arguments = guess_append(t->g, t->arguments, ", ", "\":00\"");
    }
    if (t->n < 2 || t->v[t->n - 1]->of_path) return false;
    if (!t->q->time) return has_clock || is_stem_of_event(t->stem);
    for (size_t i = 0; i < t->n; i++)
        if (!strcmp(t->v[i]->name, t->q->time)) return true;
    return false;
}

/* ---- the whole ---- */

static bool has_whole_time(const struct guess *g)
{
    for (const struct guess_column *c = g->columns; c < g->columns + g->n_own; c++) {
        const struct guess_profile *p = c->profile;
        bool is_fine =
            2 * p->times[TIME_TEXT] > p->rows || (guess_is_number(p) && p->usual_mean > VALUES_EARLIEST_TIME);
        if (is_fine && name_says(c->name, ROLE_TIME) == NAME_PLAIN && !holds_dates(g, c)) return true;
    }
    return false;
}

/* Whether the table may be a log of users and items, by its column names or the options. Only then are columns such
 * as a month and an hour joined into a time; in other tables they are more useful as features. */
static bool may_be_log(const struct guess *g, const struct guess_request *q)
{
    return guess_has_name_of(g, ROLE_USER) || guess_has_name_of(g, ROLE_ITEM) || q->user || q->item || q->group ||
           q->time;
}

static struct guess_column *take_parts(const struct time_parts *t)
{
    struct guess_column *last = t->v[t->n - 1];
    last->formula = guess_print(t->g, "concat(%s)", t->arguments);
    last->has_parts = true;
    for (size_t i = 0; i + 1 < t->n; i++) {
        t->v[i]->is_time_part = true;
        guess_leave_out(t->v[i], "a part of the time");
    }
    return last;
}

struct guess_column *times_join_parts(struct guess *g, struct guess_request *q)
{
    struct time_parts best = {0};
    struct candidates candidates[N_KINDS] = {{0}};
    const struct time_parts none = {.g = g, .q = q, .candidates = candidates};
    if (!q->time && has_whole_time(g)) return NULL;
    for (size_t kind = MONTH; kind < N_KINDS; kind++)
        if (!list_candidates(&none, kind, &candidates[kind])) return NULL;
    for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        struct time_parts t = none;
        if (!find_parts(&t, c)) continue;
        bool is_plain = name_says(c->name, ROLE_TIME) == NAME_PLAIN;
        if (!best.n || is_plain || is_stem_of_event(t.stem) > is_stem_of_event(best.stem)) best = t;
    }
    if (!best.n || !(may_be_log(g, q) || times_are_of_day(best.v[best.n - 1]))) return NULL;
    struct guess_column *c = take_parts(&best);
    if (q->time) q->time = c->name;
    return c;
}
