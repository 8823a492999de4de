/* Finds the columns of an interaction log that mark an event as a dislike or a failure: a lowest rating, a negative
 * quantity, a status such as "cancelled", a flag such as is_returned.
 *
 * Each mark_ function sets is_against for such values, and returns the text of a filter expression that selects the
 * remaining rows. An empty cell passes that filter, so the events that a serving request sends need not have these
 * columns. */
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "common/base/log.h"
#include "data/feature/values/values.h"

const char *log_is_none_of(struct guess *g, const struct event_column *c, const char *constants)
{
    return guess_print(g, "coalesce(%s, \"\") not in [%s]", guess_quoted(g, c->column->name), constants);
}

/* ---- numbers ---- */

/* The rows with a number above `low`, up to and including `high`. */
static size_t rows_between(const struct event_column *c, double low, double high)
{
    size_t rows = 0;
    for (size_t k = 0; k < c->keys.n; k++)
        if (c->values[k].number > low && c->values[k].number <= high) rows += c->values[k].rows;
    return rows;
}

static const char *mark_negative(struct guess *g, struct event_column *c)
{
    for (size_t k = 0; k < c->keys.n; k++) c->values[k].is_against = c->values[k].number < 0;
    return guess_print(g, "coalesce(%s, 0) >= 0", guess_quoted(g, c->column->name));
}

/* Marks the lowest fifth of a rating's scale as dislikes: 1 of 5, or 2 of 10. */
static const char *mark_low_ratings(struct guess *g, struct event_column *c)
{
    const struct guess_profile *p = c->column->profile;
    const char *name = guess_quoted(g, c->column->name);
    double top = p->usual_high, bottom = -(double)INFINITY;
    if (top <= 0 || p->usual_low <= -top / 2) return mark_negative(g, c);
    bool has_stars = top >= 3;
    double worst = has_stars ? fmax(1, top / 5) : top / 5;
    /* Some logs write 0 or -1 for an item that was used but not rated. */
    bool has_unrated = has_stars && rows_between(c, bottom, 0) > 2 * rows_between(c, 0, worst);
    if (has_unrated) bottom = 0;
    /* If over 40 % of the numbers are that low, the column is no rating, but a count of plays or visits. */
    if (c->keys.n > 2 && 5 * rows_between(c, bottom, worst) > 2 * rows_between(c, bottom, top)) return NULL;
    for (struct event_value *v = c->values; v < c->values + c->keys.n; v++)
        v->is_against = v->number > bottom && v->number <= worst;
    if (has_unrated) return guess_print(g, "(coalesce(%s, 0) <= 0 or %s > %g)", name, name, worst);
    return guess_print(g, "coalesce(%s, %g) > %g", name, top, worst);
}

/* ---- words ---- */

static bool is_word_against(enum verdict verdict, const char *text)
{
    int truth = values_truth((struct text){text, strlen(text)});
    if (verdict == VERDICT_FAILED && truth == 1) return true;
    if (verdict == VERDICT_RATING && truth == 0) return true;
    return text_tells_failure(text);
}

/* Whether most rows have this failure-like status, which is then taken for a normal end and logged: most loans end
 * as returned, and most subscriptions as expired. The rule is only for statuses and returns, since a flag such as
 * `skipped` may well mark most songs as failures. */
static bool is_usual_end(const struct log_reading *l, const struct event_column *c, const struct event_value *v,
                         enum verdict verdict)
{
    bool is_status = verdict == VERDICT_STATUS || strcasestr(c->column->name, "return");
    if (!is_status || 2 * v->rows <= l->table.n_rows) return false;
    log_line(LOG_INFO, "init",
             "'%s' is '%.40s' in most rows, so these count as positive; "
             "if they are failures, give the tasks a `label`",
             c->column->name, v->text);
    return true;
}

static const char *mark_words(struct log_reading *l, struct event_column *c, enum verdict verdict)
{
    struct guess *g = l->g;
    const char *list = NULL;
    if (c->keys.n > EVENT_TEXTS) return NULL;
    for (struct event_value *v = c->values; v < c->values + c->keys.n; v++) {
        v->is_against = is_word_against(verdict, v->text) && !is_usual_end(l, c, v, verdict);
        if (v->is_against) list = guess_append(g, list, ", ", guess_constant(g, v->text));
    }
    return list ? log_is_none_of(g, c, list) : NULL;
}

/* Marks every value as a failure, for a column such as cancelled_at, which is empty for the orders that went well. */
static const char *mark_all(struct log_reading *l, struct event_column *c)
{
    if (2 * c->present > l->table.n_rows) return NULL;
    for (size_t k = 0; k < c->keys.n; k++) c->values[k].is_against = true;
    return guess_print(l->g, "is_missing(%s)", guess_quoted(l->g, c->column->name));
}

/* ---- columns ---- */

bool log_is_status(const struct event_column *c)
{
    enum verdict verdict = name_tells_verdict(c->column->name);
    if (verdict != VERDICT_STATUS || c->keys.n > EVENT_TEXTS) return false;
    bool has_failures = false;
    for (size_t k = 0; k < c->keys.n; k++) {
        /* A view, like or cart is not the status of an order, so a column with such values holds kinds of events. */
        enum interest interest = interest_of(c->values[k].text);
        if (interest == INTEREST_VIEW || interest == INTEREST_LIKE || interest == INTEREST_CART) return false;
        has_failures |= text_tells_failure(c->values[k].text);
    }
    return has_failures;
}

static const char *mark_values(struct log_reading *l, struct event_column *c, enum verdict verdict)
{
    bool has_numbers = guess_is_number(c->column->profile);
    if (verdict == VERDICT_QUANTITY) return has_numbers ? mark_negative(l->g, c) : NULL;
    if (verdict == VERDICT_RATING && has_numbers) return mark_low_ratings(l->g, c);
    if (verdict == VERDICT_FAILED && c->is_clock) return mark_all(l, c);
    /* A count such as results_returned is no flag. */
    if (has_numbers && c->column->profile->high > 1) return NULL;
    return mark_words(l, c, verdict);
}

/* Whether the column describes single events, and is no constant of the item or the user, such as an item's mean
 * rating or the status of an account. An account's status can be told from an order's only if users have several
 * orders. */
static bool is_of_event(struct log_reading *l, const struct event_column *c, enum verdict verdict)
{
    if (pattern_dependence(&l->table, l->item.c, c) >= 0.9) return false;
    bool has_few_orders = l->session.c && l->session.c->keys.n < 2 * l->user.c->keys.n;
    return verdict != VERDICT_STATUS || l->g->retrieval->user_is_session || has_few_orders ||
           pattern_dependence(&l->table, l->user.c, c) < 0.99;
}

static void take_column(struct log_reading *l, struct event_column *c, const char *test, struct guess_retrieval *r)
{
    size_t rows = 0;
    for (size_t k = 0; k < c->keys.n; k++)
        if (c->values[k].is_against) rows += c->values[k].rows;
    /* Ignores a column that marks no row as failed, or over 90 %. In the latter case the log is about failures, or
     * the column means the opposite of what was assumed. */
    if (!rows || 10 * rows > 9 * l->table.n_rows) return;
    l->verdicts[l->n_verdicts++] = c;
    r->label = guess_both(l->g, r->label, test);
    c->column->read = true;
    guess_leave_out(c->column, "it tells which events are positive");
    log_line(LOG_INFO, "init",
             "'%s' marks %.2g%% of the rows as dislikes or failures, unless --ids names it; a positive row needs %s",
             c->column->name, 100.0 * (double)rows / (double)l->table.n_rows, test);
}

void log_find_failures(struct log_reading *l, struct guess_retrieval *r)
{
    LOG_COLUMNS (c, l) {
        enum verdict verdict = name_tells_verdict(c->column->name);
        if (guess_contains(l->q->ids.v, l->q->ids.n, c->column->name)) continue;
        bool is_event = c == l->event.c;
        if (!verdict || (log_has_role(l, c) && !is_event) || !is_of_event(l, c, verdict)) continue;
        const char *test = mark_values(l, c, verdict);
        if (test && !is_event) take_column(l, c, test, r);
    }
}

bool log_has_failed(const struct log_reading *l, size_t row)
{
    for (size_t i = 0; i < l->n_verdicts; i++)
        if (event_is_against(l->verdicts[i], row)) return true;
    return false;
}
