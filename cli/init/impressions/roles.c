/* Decides whether rows with labels are a log of impressions, and what follows for their columns. */
#include "cli/init/impressions/roles.h"

#include <assert.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/impressions/survey.h"
#include "cli/init/log/log_reading.h"
#include "cli/init/times/times.h"
#include "cli/init/write/guess_text.h"
#include "common/base/log.h"

/* ---- what follows from the roles ---- */

static const struct guess_column *id_of(const struct log_role *role)
{
    return role->c && role->c->column->kind == GUESS_ID ? role->c->column : NULL;
}

static const char *text_of(struct guess *g, const struct guess_column *c)
{
    const char *name = times_expression(g, c);
    return c->has_missing ? guess_print(g, "coalesce(concat(%s), \"\")", name) : name;
}

static void take_lists(struct log_reading *l, struct guess_impressions *m)
{
    struct guess *g = l->g;
    const struct event_column *list = l->list.c, *visitor = l->user.c ? l->user.c : l->session.c;
    assert(list->keys.n > 0);
    m->has_lists = true;
    m->list = list->column;
    m->contiguous = pattern_is_contiguous(&l->table, list);
    m->spans_times = !l->time.c || pattern_dependence(&l->table, list, l->time.c) < 1;
    m->mean_length = (double)list->present / (double)list->keys.n;
    assert(m->list || l->time.c);
    const char *parts = text_of(g, m->list ? m->list : l->time.c->column);
    if (!m->list && visitor) parts = guess_append(g, text_of(g, visitor->column), ", \"/\", ", parts);
    m->list_text = guess_print(g, "concat(%s)", parts);
    g->group = m->list ? m->list->name : m->list_text;
    /* Drops the id of a shown list from the features, since it never recurs. It stays if it is also the user's id,
     * as when --group makes one list of all rows of a user. */
    if (m->list && list != l->user.c) guess_leave_out(list->column, "the id of a list, which does not come again");
    for (size_t k = 0; k < list->keys.n && !m->list && !g->data.train.items.given; k++)
        m->may_be_torn |= list->values[k].rows == 1;
    /* Drops columns that describe the user's reaction to a whole shown list, since they leak the labels. They are
     * recognised by their names, because comparing them with single rows' labels would not reveal the leak. */
    LOG_COLUMNS (c, l)
        if (c->column->kind < GUESS_LABEL && c->column->said != SAID_TOKEN && !log_has_role(l, c) &&
            name_tells_reaction(c->column->name) && log_decides(l, list, c))
            guess_leave_out(c->column, guess_outcome);
}

/* Chooses g->group, the column within which ranking metrics are computed, for a log without lists of shown items:
 * the session, or else the user. */
static void take_visitors(struct log_reading *l)
{
    enum { FEWEST_SESSIONS = 50, MOST_ROWS = 500 };
    const struct event_column *user = l->user.c, *c = l->session.c;
    if (id_of(&l->user) && (l->q->user || 10 * user->keys.n < 9 * user->present)) l->g->group = user->column->name;
    if (!c || c->column->said || c->keys.n < FEWEST_SESSIONS) return;
    if (c->present > MOST_ROWS * c->keys.n || pattern_is_amount(c)) return;
    guess_leave_out(c->column, "the id of a session or basket, which does not come again");
    if (2 * c->keys.n <= c->present && guess_few(l->table.n_rows - c->present, c->present))
        l->g->group = c->column->name;
}

/* Rates a column as the id of a list of shown items: 1 if the rows of each id are consecutive, else 0. This is weak
 * evidence, since the files may merely be sorted by that column. */
static double as_runs(struct log_reading *l, const struct event_column *c)
{
    return c->column->kind == GUESS_ID && c->keys.n > EVENT_TEXTS && 2 * c->keys.n < c->present &&
           pattern_is_contiguous(&l->table, c);
}

static enum status suggest_options(struct log_reading *l)
{
    log_choose(l, &l->list, as_runs, NULL);
    if (l->list.c)
        log_line(LOG_INFO, "init", "the rows of each '%s' stand together; if they are a list, give --group",
                 l->list.c->column->name);
    else if (l->g->when)
        log_line(LOG_INFO, "init", "no column is clearly an item; if one is, give --item and --user%s",
                 guess_label_advice(l->g));
    return ST_OK;
}

static enum status read_rows(struct log_reading *l, struct error *err)
{
    struct guess *g = l->g;
    struct guess_impressions *m = arena_take(g->arena, 1, sizeof *m);
    if (!m) return guess_no_memory(err);
    TRY(log_find_roles(l, err));
    take_visitors(l);
    if (l->list.c) take_lists(l, m);
    log_settle_time(l);
    TRY(guess_leaks(l, err));
    log_warn_of_placeholders(l);
    m->user = id_of(&l->user);
    m->item = id_of(&l->item);
    m->time = log_has_clock(l) ? l->time.c->column : NULL;
    m->is_user_unsure = m->user && !l->user.why;
    /* The position column becomes a training-only feature for the position bias, unless guess_leaks() has dropped
     * it. That happens if the log lists the chosen items first, so that the position gives the label away. */
    if (l->position.c && l->position.c->column->kind != GUESS_OUT) {
        m->position = l->position.c->column;
        m->is_position_unsure = !l->position.why;
        guess_leave_out(l->position.c->column, "the position in the list, which is only a bias in training");
    }
    bool is_log = m->has_lists || m->position || (m->item && (m->user || l->time.c));
    if (!l->q->may_retrieve) return ST_OK;
    if (!is_log) return suggest_options(l);
    g->impressions = m;
    if (m->item && m->time)
        TRY(survey_log(l, err));
    else if (m->item && m->user)
        TRY(event_table_read_users(&l->table, l->user.c, l->item.c, err));
    if (m->item && m->user) m->user_rows = survey_typical_rows(l->user.c);
    return ST_OK;
}

enum status impressions_read(struct guess *g, const struct guess_request *q, struct error *err)
{
    struct log_reading l = {.g = g, .q = q, .table = {.g = g}, .has_labels = true};
    enum status st = read_rows(&l, err);
    log_close(&l);
    return st;
}

/* ---- the draft and the messages ---- */

void impressions_write_roles(const struct guess *g, struct buffer *b)
{
    const struct guess_impressions *m = g->impressions;
    if (m->time) text_entry(b, "  time: ", times_setting(m->time), "\n");
    if (m->user) text_entry(b, "  user: ", m->user->name, "\n");
}

void impressions_write_position(struct guess *g, struct buffer *b)
{
    const struct guess_column *c = g->impressions->position;
    if (!c) return;
    const char *name = guess_feature_name(g, c);
    text_comment(b, 2, "The position in the list. Training learns its effect as a bias, and scores leave it out.");
    text_entry(b, "  - {name: ", name, "");
    if (guess_find(g, name) != c) text_entry(b, ", column: ", c->name, "");
    buffer_puts(b, ", kind: one_hot, max_levels: 50, training_only: true}\n");
}

static const char *role_text(struct guess *g, const char *role, const struct guess_column *c)
{
    return c ? guess_print(g, "'%s' as the %s", c->name, role) : guess_print(g, "no %s (--%s names one)", role, role);
}

static void tell_lists(const struct guess *g, const struct guess_impressions *m)
{
    const struct guess_column *time = g->when && !m->time ? guess_find(g, g->when) : NULL;
    log_line(LOG_INFO, "init", "'%s' is the list, with %.1f rows on average%s", g->group, m->mean_length,
             m->contiguous ? "" : "; they are scattered, so sort the files by it to get a loss within the list");
    if (m->item && time && (time->join || time->time == TIME_OTHER))
        log_line(LOG_WARN, "init", "the draft has no counters, because the time '%s' %s", time->name,
                 time->join ? "is in a side table; put the time and the user into the log itself"
                            : "has an unknown unit; convert it to seconds since 1970");
}

void impressions_tell_roles(struct guess *g)
{
    const struct guess_impressions *m = g->impressions;
    if (g->data.train.items.given)
        log_line(LOG_INFO, "init", "'%s' holds the shown items, so the draft reads one row for each",
                 g->data.train.items.of);
    log_line(LOG_INFO, "init", "the rows are impressions, with %s, %s and %s%s", role_text(g, "user", m->user),
             role_text(g, "item", m->item), role_text(g, "time", m->time),
             m->user && m->item && m->time ? "" : guess_label_advice(g));
    if (m->is_user_unsure) log_line(LOG_INFO, "init", GUESS_UNSURE_IDS "%s", guess_label_advice(g));
    if (m->has_lists)
        tell_lists(g, m);
    else
        log_line(LOG_INFO, "init", "no column tells which rows were shown together; if one does, name it with --group");
    if (m->position)
        log_line(LOG_INFO, "init", "'%s' %s the position in the list, so only training reads it%s", m->position->name,
                 m->is_position_unsure ? "seems to be" : "is",
                 m->is_position_unsure ? "; --ids keeps it as a feature" : "");
}
