/* Reads the log of the events with which users have reacted to a feed's recommended lists. */
#include <string.h>

#include "cli/init/columns/guess_vocabulary.h"
#include "cli/init/columns/guess_words.h"
#include "cli/init/lists/step_plan.h"
#include "cli/init/times/times.h"
#include "common/base/text/raw_text.h"

static const char *place_of(const struct step *s)
{
    return s->q->actions.files.v[0];
}

static enum status find_named(const struct step *s, const char *option, const char *name,
                              const struct guess_column **out, struct error *err)
{
    *out = guess_find(s->g, name);
    if (*out) return ST_OK;
    return error_set(err, ST_USAGE, "%s: %s has no column '%s'", option, place_of(s), name);
}

static bool has_value(const struct guess_column *c, bool (*fits)(const char *))
{
    for (size_t i = 0; i < SHOWN_TEXTS && c->profile->texts[i]; i++)
        if (fits(c->profile->texts[i])) return true;
    return false;
}

enum status step_count_events(struct step *s, const char *where, uint64_t *n, struct error *err)
{
    const char *text = guess_print(s->g, "%s != \"\" and (%s)", s->request, where ? where : "1");
    struct guess events = *s->g;
    events.data.train = s->actions;
    events.data.values = s->feed->data.values;
    struct row_sample sample = {.most_rows = guess_rows(s->g, s->q->actions.rows)};
    struct row_expressions condition = {&text, &(double){0}, .n = 1};
    TRY(times_sample(&events, &events.data, &sample, &condition, err));
    *n = condition.n_true;
    return ST_OK;
}

/* ---- the keys ---- */

/* Whether the text has the form of the request ids that list_log_make_id() gives. */
static bool is_request_id(const char *text)
{
    enum { HALF = 16 };
    return strspn(text, "0123456789abcdef-") == 2 * HALF + 1 && text[HALF] == '-' && !text[2 * HALF + 1];
}

/* Renames the event log's request id to its name in the log of recommended lists. A key needs one name on both sides
 * of a join, and `columns` can rename those of a CSV file. */
static enum status rename_request(struct step *s, struct error *err)
{
    struct guess *g = s->g;
    size_t n = g->n_own;
    while (n && g->columns[n - 1].of_path) n--;
    for (size_t i = 0; i < n && !source_names_values(s->actions.format); i++) {
        if (!has_value(&g->columns[i], is_request_id)) continue;
        g->names[i] = s->request;
        return guess_copy_list(g, g->names, n, &s->actions.columns, err);
    }
    return ST_OK;
}

static enum status find_keys(struct step *s, struct error *err)
{
    const char *item = s->feed->retrieve->item_column;
    uint64_t n = 0;
    if (!guess_find(s->g, item))
        return error_set(err, ST_USAGE,
                         "%s: the events have no column '%s', which is the feed's item; "
                         "add it, or name the columns with --columns",
                         place_of(s), item);
    if (!guess_find(s->g, s->request)) TRY(rename_request(s, err));
    if (guess_contains(s->g->names, s->g->n_columns, s->request)) TRY(step_count_events(s, NULL, &n, err));
    if (n) return ST_OK;
    return error_set(err, ST_USAGE,
                     "%s: no event names its list; log the request_id of the server's answer in a column '%s'",
                     place_of(s), s->request);
}

/* ---- the time ---- */

/* Whether the column has times finer than a day. A date alone cannot say whether an event came within minutes of a
 * recommendation. */
static bool is_clock(const struct guess_column *c)
{
    const struct guess_profile *p = c->profile;
    return 2 * (p->times[TIME_SECONDS] + p->times[TIME_MILLIS] + p->times[TIME_TEXT]) > p->present;
}

/* Returns the time column of the feed's events, or NULL if it has none, or only a sequence number. The time of a
 * history counter takes precedence, because data.time is then only the start of the session. */
static const char *time_of_feed(const struct data_cfg *data)
{
    const char *time = data->time.text;
    for (size_t i = data->n_counters; i-- > 0;)
        if (data->counters[i].kind == COUNTER_LIST && data->counters[i].time.text) time = data->counters[i].time.text;
    return time && !times_is_plain_number(time) ? time : NULL;
}

static bool events_have_time(const struct guess *g, const char *time)
{
    struct expr *e;
    if (expr_parse(&(struct text_cfg){.text = time}, g->names, g->n_columns, &e, NULL) != ST_OK) return false;
    const struct guess_column *c = expr_is_column(e) ? guess_find(g, expr_column(e, 0)) : NULL;
    expr_destroy(e);
    return !c || 2 * c->profile->times[TIME_DATE] <= c->profile->present;
}

static enum status find_times(struct step *s, struct error *err)
{
    struct guess *g = s->g;
    const char *time = time_of_feed(&s->feed->data);
    const struct guess_column *c = NULL;
    s->row_time = s->event_time = time;
    if (s->q->actions.time) TRY(find_named(s, "--time", s->q->actions.time, &c, err));
    if (!c && time && events_have_time(g, time)) return ST_OK;
    for (size_t i = 0; !c && i < g->n_columns; i++)
        if (guess_hints(g->names[i]) & HINT_TIME && is_clock(&g->columns[i])) c = &g->columns[i];
    if (!c)
        return error_set(err, ST_USAGE,
                         "%s: no column seems to hold the date and time of an event; "
                         "add one, or name it with --time COLUMN",
                         place_of(s));
    if (!time) s->row_time = s->served_at;
    s->event_time = guess_quoted(g, c->name);
    return ST_OK;
}

/* ---- the kinds ---- */

static bool is_display(const char *kind)
{
    WORD_LIST(displays, "display", "displayed", "impression", "impressions", "imp", "show", "shown", "expose",
              "exposed", "exposure", "曝光", "展示");
    struct words w;
    words_split(kind, &w);
    if (interest_of(kind) != INTEREST_NONE && w.n > 1) return false;
    if (w.n > 1 && (!strcmp(w.v[0], "not") || !strcmp(w.v[0], "no"))) return false;
    for (size_t i = 0; i < w.n; i++)
        if (word_is_one_of(w.v[i], displays)) return true;
    return word_is_one_of(kind, displays);
}

static bool is_choice(const char *kind)
{
    return interest_of(kind) > INTEREST_NONE && interest_of(kind) != INTEREST_UNKNOWN;
}

/* Returns the column that most likely holds the kind of event, or NULL. It needs two of three signs: a telling name,
 * a value such as "display", and one such as "click". One is not enough, since a column of advertising channels also
 * has the value "display". */
static const struct guess_column *likeliest_event(const struct guess *g)
{
    const struct guess_column *best = NULL;
    int most = 1;
    for (const struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        const int signs = name_says(c->name, ROLE_EVENT) + has_value(c, is_display) + has_value(c, is_choice);
        if (signs <= most) continue;
        most = signs;
        best = c;
    }
    return best;
}

static enum status find_kinds(struct step *s, struct error *err)
{
    struct guess *g = s->g;
    const struct guess_column *c = likeliest_event(g);
    if (s->q->actions.event) TRY(find_named(s, "--event", s->q->actions.event, &c, err));
    if (!c) return ST_OK;
    s->event = guess_quoted(g, c->name);
    for (size_t i = 0; i < SHOWN_TEXTS && c->profile->texts[i]; i++) {
        const char *kind = c->profile->texts[i], *constant = guess_constant(g, kind);
        if (is_display(kind)) s->displays = guess_append(g, s->displays, ", ", constant);
        if (is_display(kind) || interest_of(kind) <= INTEREST_NONE)
            s->unchosen = guess_append(g, s->unchosen, ", ", constant);
    }
    return ST_OK;
}

enum status step_read_actions(struct step *s, struct error *err)
{
    TRY(guess_layout(s->g, &s->q->actions, err));
    TRY(guess_profile(s->g, s->q->actions.rows, err));
    s->actions = s->g->data.train;
    TRY(find_keys(s, err));
    TRY(find_times(s, err));
    return find_kinds(s, err);
}
