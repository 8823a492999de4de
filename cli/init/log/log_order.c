/* Finds the time or the position that orders the events of a log. */
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "cli/init/log/offered_date.h"
#include "cli/init/times/times.h"
#include "common/base/log.h"

const char log_offered_date[] = "a date whose gaps may reveal the label";

static bool is_in_most_rows(const struct log_reading *l, const struct event_column *c)
{
    return 10 * c->present >= 9 * l->table.n_rows;
}

/* Whether enough rows have a value in this time column. One with many gaps may be the time of a payment or a
 * delivery, unless it has a plain name. */
static bool has_enough_times(const struct log_reading *l, const struct event_column *c)
{
    return is_in_most_rows(l, c) ||
           (name_says(c->column->name, ROLE_TIME) == NAME_PLAIN && 4 * c->present >= 3 * l->table.n_rows);
}

static bool is_taken(const struct log_reading *l, const struct event_column *c)
{
    return (log_has_role(l, c) && c != l->time.c) || guess_contains(l->q->ids.v, l->q->ids.n, c->column->name);
}

/* ---- real times ---- */

bool log_is_time(const struct event_column *c)
{
    return c->is_clock && (!guess_is_number(c->column->profile) || name_says(c->column->name, ROLE_TIME));
}

/* Whether the column may be the log's time. Large numbers could be timestamps or ids. They count as timestamps only
 * if two other columns can be the user and the item. */
static bool may_be_clock(struct log_reading *l, const struct event_column *c)
{
    if (!c->is_clock || is_taken(l, c) || !has_enough_times(l, c) || c->keys.n < 2) return false;
    if (log_is_time(c)) return true;
    size_t n_ids = 0;
    LOG_COLUMNS (other, l) n_ids += other != c && (is_taken(l, other) || other->keys.n > GUESS_BEHAVIOURS);
    return n_ids >= 2 && !(guess_hints(c->column->name) & (HINT_ID | HINT_NUMBER));
}

static bool is_fixed_by(struct log_reading *l, const struct log_role *owner, const struct event_column *c)
{
    return pattern_dependence(&l->table, owner->c, c) >= 0.99;
}

/* Whether the column is the time of the row's event, and not a constant of the user or the item, such as the day of
 * joining. If each visitor is shown only one list, the event's time is constant for each user too. Such a column is
 * accepted if it has a plain name such as `time`, or the files are sorted by it. */
static bool is_of_event(struct log_reading *l, const struct event_column *c)
{
    if (l->has_labels && name_tells_origin(c->column->name) &&
        (is_fixed_by(l, &l->item, c) || is_fixed_by(l, &l->user, c)))
        return false;
    if (!l->user.c || !l->item.c) return true;
    if (is_fixed_by(l, &l->item, c)) return false;
    if (!is_fixed_by(l, &l->user, c)) return true;
    return l->has_labels && (name_says(c->column->name, ROLE_TIME) == NAME_PLAIN ||
                             10 * pattern_falls(&l->table, c) * (double)c->present < (double)c->keys.n);
}

/* Scores how likely a column is to be the time of the row's event. More distinct values score higher, because the
 * exact time has more of them than the event's day or its session's start. */
static double merit_of_time(const struct guess_column *c)
{
    double merit = (double)(c->profile->tally.n + c->profile->tally.n_more);
    if (!guess_is_number(c->profile) || name_says(c->name, ROLE_TIME)) merit *= 4;
    if (guess_hints(c->name) & HINT_TIME) merit *= 1.5;
    return name_tells_future(c->name) ? merit / 2 : merit;
}

static double as_clock(struct log_reading *l, const struct event_column *c)
{
    return may_be_clock(l, c) && !c->column->doubt && is_of_event(l, c) ? merit_of_time(c->column) : 0;
}

void log_find_clock(struct log_reading *l)
{
    log_choose(l, &l->time, as_clock, "it holds the time of each event");
}

/* ---- positions ---- */

static bool holds_numbers(const struct log_reading *l, const struct event_column *c)
{
    return !c->is_clock && !is_taken(l, c) && is_in_most_rows(l, c) && guess_is_number(c->column->profile) &&
           c->keys.n > 1;
}

/* Whether the column may number the steps within each user or session: it has whole numbers that start at 0 or 1,
 * and repeat. */
static bool may_count(const struct log_reading *l, const struct event_column *c)
{
    const struct guess_profile *p = c->column->profile;
    return holds_numbers(l, c) && p->whole == p->numbers && p->low >= 0 && p->low <= 1 && 2 * c->keys.n <= c->present;
}

static bool counts_steps(struct log_reading *l, const struct event_column *owner, const struct event_column *session,
                         const struct event_column *c)
{
    return pattern_numbering(&l->table, owner, session, c).consecutive >= 0.8;
}

void log_find_positions(struct log_reading *l)
{
    LOG_COLUMNS (c, l) {
        if (!may_count(l, c)) continue;
        /* Estimates how many groups, such as users, the log has if this column numbers the rows within each group.
         * Its commonest value, such as 1, then occurs about once for each group. Only a column with about that many
         * distinct values can be the groups' id. */
        double owners = (double)pattern_commonest(c);
        LOG_COLUMNS (owner, l) {
            bool fits = (double)owner->keys.n >= 0.9 * owners && !log_is_time(owner);
            if (owner != c && fits && !c->is_position && counts_steps(l, owner, NULL, c))
                c->is_position = owner->is_numbered = true;
        }
    }
}

bool log_numbers_sessions(struct log_reading *l, const struct event_column *user, const struct event_column *session)
{
    LOG_COLUMNS (c, l)
        if (c != user && c != session && may_count(l, c) && counts_steps(l, user, session, c)) return true;
    return false;
}

/* ---- an order without a clock ---- */

enum order_sign {
    ORDER_NONE,
    ORDER_NAMED_PERIOD,
    ORDER_GROWS,
    ORDER_COUNTS,
    ORDER_NAMED_POSITION,
    ORDER_NAMED_COUNT,
    ORDER_NAMED_TIME
};

/* Whether the column grows through the files in uneven steps, as the seconds since some start do. Even steps would
 * be a mere row number. In files that are sorted by user, a growing column says nothing about time either. */
static bool grows_like_clock(const struct log_reading *l, const struct event_column *c)
{
    const struct guess_profile *p = c->column->profile;
    bool is_uneven = p->whole < p->numbers || p->high - p->low > 1.5 * (double)p->numbers;
    return is_uneven && 2 * c->keys.n > c->present && pattern_falls(&l->table, c) < 0.01 &&
           !pattern_is_contiguous(&l->table, l->user.c);
}

/* Whether the column is a running number of weeks or months that can order the log. Numbers that restart each year
 * cannot, and too few periods leave none to test on. */
static bool numbers_periods(struct log_reading *l, const struct event_column *c, bool rises)
{
    enum { WEEKS_OF_YEAR = 53, FEWEST_PERIODS = 6 };
    if (!name_tells_period(c->column->name) || c->keys.n < FEWEST_PERIODS) return false;
    return (rises || c->column->profile->high > WEEKS_OF_YEAR) && is_of_event(l, c);
}

/* Returns how strong the evidence is that the column orders a user's events, as the best ORDER_* level that applies. */
static double sign_of_order(struct log_reading *l, const struct event_column *c)
{
    const char *name = c->column->name;
    if (!holds_numbers(l, c) || name_tells_future(name)) return ORDER_NONE;
    bool is_of_session = l->session.c && pattern_dependence(&l->table, l->session.c, c) > 0.99;
    struct numbering steps = pattern_numbering(&l->table, l->user.c, is_of_session ? l->session.c : NULL, c);
    bool rises = steps.rising >= 0.98, counts = may_count(l, c) && steps.consecutive >= 0.8;
    /* A name that means a time is evidence enough, except `time`, which may be a duration, and `day`, which may be
     * the day of the week. With those two names, the values must also rise through the log. */
    bool says_moment = guess_hints(name) & HINT_TIME && strcasecmp(name, "time") != 0;
    if (name_says(name, ROLE_TIME) && (rises || says_moment) && is_of_event(l, c)) return ORDER_NAMED_TIME;
    if (name_says(name, ROLE_POSITION) && counts) return ORDER_NAMED_COUNT;
    if (name_says(name, ROLE_POSITION) && (steps.distinct >= 0.8 || rises) && c->keys.n > 2)
        return ORDER_NAMED_POSITION;
    /* A step number must rise within a user's rows. One that counts down to the session's end has the same values,
     * but would reverse the order. */
    if (counts && steps.rising > 0.25) return ORDER_COUNTS;
    if (grows_like_clock(l, c)) return ORDER_GROWS;
    return numbers_periods(l, c, rises) ? ORDER_NAMED_PERIOD : ORDER_NONE;
}

void log_find_order(struct log_reading *l)
{
    if (l->q->time) return;
    l->time.c = NULL;
    log_find_clock(l);
    log_choose(l, &l->time, sign_of_order, "it numbers them or their periods");
}

/* ---- the result ---- */

static enum guess_time form_of_clock(const struct event_column *c)
{
    const struct guess_profile *p = c->column->profile;
    if (!c->is_clock) return TIME_OTHER;
    if (!guess_is_number(p) || p->times[TIME_DATE] || p->times[TIME_TEXT])
        return p->times[TIME_TEXT] ? TIME_TEXT : TIME_DATE;
    /* Seconds mixed with milliseconds are read as text, because only then does each value get its own unit. */
    if (p->times[TIME_SECONDS] && p->times[TIME_MILLIS]) return TIME_TEXT;
    if (p->usual_high < 1e11) return TIME_SECONDS;
    return p->usual_high < 1e13 && p->times[TIME_MILLIS] ? TIME_MILLIS : TIME_TEXT;
}

static const char *in_seconds(struct guess *g, const struct guess_column *c)
{
    const char *name = times_expression(g, c);
    if (c->time == TIME_SECONDS || c->time == TIME_OTHER) return name;
    if (c->time == TIME_MILLIS) return guess_print(g, "%s / 1000", name);
    return guess_print(g, "seconds(%s)", times_text(g, c));
}

/* Returns the expression for the session's start time, if the files are sorted by that and not by the event's own
 * time; otherwise NULL. Logs are often written session by session, so that the events' times jump back and forth. */
static const char *find_file_order(struct log_reading *l, bool user_is_session)
{
    const double rarely = 0.01;
    const struct event_column *session = user_is_session ? l->user.c : l->session.c;
    if (!session || pattern_falls(&l->table, l->time.c) < rarely) return NULL;
    LOG_COLUMNS (c, l) {
        if (log_has_role(l, c) || !may_be_clock(l, c) || name_tells_future(c->column->name)) continue;
        if (pattern_falls(&l->table, c) < rarely && pattern_dependence(&l->table, session, c) > 0.99)
            return times_expression(l->g, c->column);
    }
    return NULL;
}

/* Whether the column that orders the events begins anew for most users, at its lowest number or the one after it. */
static bool starts_again(struct log_reading *l)
{
    const struct event_groups *users = event_table_group(&l->table, l->user.c);
    double second = l->time.c->column->profile->low + 1;
    size_t n = 0;
    for (size_t k = 0; k < users->n; k++) n += event_number(l->time.c, users->rows[users->start[k]]) <= second;
    return 2 * n > users->n;
}

/* Whether the column that orders the events is a time that can be compared between users, rather than a count of
 * each user's own rows (1, 2, 3 ...). A column named like a day or a week is judged by its name. Its values could
 * mislead, because regular users all begin at day 1 or 2, as a count does. */
static bool is_shared_by_users(struct log_reading *l)
{
    enum { FIRST_WITH_YEAR = 190001 };
    const struct guess_column *c = l->time.c->column;
    /* A month or week that includes the year, such as 202412, cannot serve as a clock. The next one is 202501, and
     * that jump of 89 would decay all counters to almost nothing. */
    if (name_tells_period(c->name)) return c->profile->low < FIRST_WITH_YEAR;
    return guess_hints(c->name) & HINT_DAY || !starts_again(l);
}

void log_describe_order(struct log_reading *l, struct guess_retrieval *r)
{
    struct guess *g = l->g;
    if (!l->time.c) return;
    struct guess_column *c = l->time.c->column;
    r->time = (struct guess_role){c, l->time.why};
    r->is_real_time = l->time.c->is_clock;
    c->kind = GUESS_TIME;
    c->time = form_of_clock(l->time.c);
    r->order = r->is_real_time ? times_expression(g, c) : times_plain_number(g, c);
    r->seconds = in_seconds(g, c);
    r->file_order = r->is_real_time ? find_file_order(l, r->user_is_session) : NULL;
    r->log.is_interleaved = r->is_real_time || is_shared_by_users(l);
    if (r->log.is_interleaved) {
        g->when = c->name;
    } else {
        c->read = true;
        guess_leave_out(c, "the position of an event, which orders the history");
    }
}

/* Whether the column is the time of the rows in a log with labels. A column with gaps may be the time of a click, so
 * it counts only if all rows of a shown list share it. The data must also have lists or items, since a plain table
 * may have several dates, or large numbers that only look like times. */
static bool is_time_of_rows(struct log_reading *l, const struct event_column *c)
{
    if (l->q->time || (is_in_most_rows(l, c) && pattern_dependence(&l->table, l->list.c, c) == 1)) return true;
    return times_cover_rows(c->column) &&
           (l->list.c || (l->item.c && (c->column->time || log_has_visits(l, l->user.c, l->item.c))));
}

/* Scores a date column as the one by which to split training from test rows, for a log whose own time column is
 * unknown. It is 0 if the column is unfit. A plain name such as `date` scores higher. */
static double merit_for_split(const struct guess_column *c)
{
    if (!c || c->kind != GUESS_TIME || !times_cover_rows(c)) return 0;
    return (c->has_parts || name_says(c->name, ROLE_TIME) == NAME_PLAIN ? 4 : 2) - 1 / merit_of_time(c);
}

/* Whether a side table's date is a constant of a user or an item, such as a release date, and not the time of the
 * log's row. It may be the row's time if the table is keyed by requests or sessions, or has a row for nearly each
 * row of the log. */
static bool is_joined_attribute(struct log_reading *l, const struct guess_column *c)
{
    if (c->join->keys.n != 1) return false;
    const struct guess_column *column = guess_find(l->g, c->join->keys.v[0]);
    const struct event_column *key = event_table_find(&l->table, column);
    if (key && 10 * key->keys.n >= 9 * key->present) return false;
    if (name_tells_origin(c->name)) return true;
    return key && key != l->list.c && (key == l->item.c || key == l->user.c);
}

/* Whether the date is a constant of the item or the user, such as a release date. Splitting by it would put only
 * unknown items or users into the test set. A date that is named like an event's time never counts, since items that
 * are offered for a single day also have one date each. */
static bool is_attribute(struct log_reading *l, const struct guess_column *column)
{
    if (column->join) return is_joined_attribute(l, column);
    const struct event_column *c = event_table_find(&l->table, column);
    if (!c || (name_tells_time_of_event(column->name) && !name_tells_origin(column->name))) return false;
    return is_fixed_by(l, &l->item, c) || !is_of_event(l, c);
}

/* Whether a date that describes the item or the user is the one on which the item appeared. */
static bool is_creation_of_item(struct log_reading *l, const struct guess_column *c)
{
    if (!l->item.c || !name_tells_creation(c->name)) return false;
    if (c->join) return guess_find(l->g, c->join->keys.v[0]) == l->item.c->column;
    const struct event_column *own = event_table_find(&l->table, c);
    return own && is_fixed_by(l, &l->item, own);
}

/* Leaves a date column out of the features, unless it is safe. This is for dates other than the row's own time. One
 * is safe only if the log has no time, and the date is a constant of the item or the user that cannot leak the
 * label. The date of a last visit may leak it. So may a date that some rows lack: only buyers have the date of a
 * first purchase. */
static void settle_other_time(struct log_reading *l, struct guess_column *c, bool has_time)
{
    if (!has_time && !name_tells_future(c->name) && (times_cover_rows(c) || name_tells_origin(c->name)) &&
        is_attribute(l, c)) {
        if (!times_cover_rows(c) && !is_creation_of_item(l, c)) guess_leave_out(c, log_offered_date);
        return;
    }
    guess_leave_out(c, times_cover_rows(c) ? "another timestamp than that of the row"
                                           : "a timestamp that is missing in some rows");
}

void log_warn_of_placeholders(struct log_reading *l)
{
    struct guess *g = l->g;
    for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        if (c->kind == GUESS_OUT || c->kind == GUESS_LABEL || c->name == g->when ||
            guess_contains(l->q->ids.v, l->q->ids.n, c->name))
            continue;
        const char *text = times_open_placeholder(g, c);
        if (!text || is_creation_of_item(l, c)) continue;
        log_line(LOG_WARN, "init",
                 "column '%s' may leak the label: its dates have %s, "
                 "as those of a first purchase have for all who never bought; "
                 "unless the dates were known before the rows were logged, leave it out %s",
                 c->name, *text ? guess_print(g, "the placeholder '%.40s'", text) : "a placeholder",
                 l->q->may_retrieve ? "with --drop" : "of the features");
    }
}

void log_settle_time(struct log_reading *l)
{
    struct guess *g = l->g;
    if (l->time.c && !is_time_of_rows(l, l->time.c)) l->time.c = NULL;
    if (l->time.c && !l->q->time && is_attribute(l, l->time.c->column)) l->time.c = NULL;
    struct guess_column *best = l->time.c ? l->time.c->column : NULL;
    if (best && !best->time) best->time = form_of_clock(l->time.c);
    for (size_t i = 0; !l->time.c && i < g->n_columns; i++)
        if (merit_for_split(&g->columns[i]) > merit_for_split(best) && !is_attribute(l, &g->columns[i]))
            best = &g->columns[i];
    for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++)
        if (c->kind == GUESS_TIME && c != best) settle_other_time(l, c, best != NULL);
    if (!best) return;
    best->kind = GUESS_TIME;
    best->unsure = false;
    g->when = best->name;
}
