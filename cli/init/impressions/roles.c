/* Decides whether rows with labels are a log of impressions, and what follows for their columns. */
#include "cli/init/impressions/roles.h"

#include <assert.h>
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/impressions/roles_find.h"
#include "cli/init/log/log_patterns.h"
#include "cli/init/times/times.h"
#include "cli/init/write/guess_text.h"
#include "common/base/log.h"

/* ---- the columns to look at ---- */

static enum status take_asked(struct log_reading *l, const char *option, const char *name,
                              struct log_role *role, struct error *err)
{
    TRY(log_take_asked(l, option, name, role, err));
    if (role->c && role->c->column->kind == GUESS_LABEL)
        return error_set(err, ST_USAGE, "%s: column '%s' is a label; name another column",
                         option, name);
    return ST_OK;
}

static enum status take_options(struct impression_reading *r, struct error *err)
{
    struct log_reading *l = &r->log;
    const struct guess_request *q = l->q;
    TRY(take_asked(l, "--user", q->user, &l->user, err));
    TRY(take_asked(l, "--item", q->item, &l->item, err));
    TRY(take_asked(l, "--time", q->time, &l->time, err));
    if (l->time.c && !l->time.c->is_clock && !guess_is_number(l->time.c->column->profile))
        return error_set(
            err, ST_USAGE,
            "--time: column '%s' holds neither times nor numbers; docs/reference/values.md lists the forms of times, and init takes those from 1980 to 2039",
            q->time);
    if (!q->group || !l->user.c || guess_find(l->g, q->group) != l->user.c->column)
        return take_asked(l, "--group", q->group, &r->list, err);
    r->list = (struct log_role){l->user.c, "--group names it"};
    return ST_OK;
}

/* The table cannot hold all columns of a wide log, so the lowest ranks come first. */
enum column_rank { RANK_NAMED, RANK_ID, RANK_NUMBER, RANK_NEVER };

static enum column_rank rank_of(const struct guess_column *c)
{
    if (c->kind == GUESS_LABEL || c->kind == GUESS_LIST || c->width > 1 || !*c->name)
        return RANK_NEVER;
    for (int role = 0; role < N_ROLES; role++)
        if (name_says(c->name, (enum column_role)role)) return RANK_NAMED;
    if (name_tells_reaction(c->name)) return RANK_NAMED;
    return c->kind == GUESS_NUMBER ? RANK_NUMBER : RANK_ID;
}

/* A column that the evaluation files lack can have no role. */
static enum status add_columns(struct log_reading *l, struct error *err)
{
    struct guess *g = l->g;
    struct raw_columns known;
    TRY(raw_columns_read(&g->data, g->data.eval.files.n ? &g->data.eval : &g->data.train,
                         &known, err));
    for (enum column_rank rank = RANK_NAMED; rank < RANK_NEVER; rank++)
        for (size_t i = 0; i < g->n_own && l->table.n_columns < EVENT_COLUMNS; i++)
            if (rank_of(&g->columns[i]) == rank &&
                guess_contains(known.names, known.n, g->names[i]))
                event_table_add(&l->table, &g->columns[i]);
    raw_columns_close(&known);
    return ST_OK;
}

static void take_group_of_format(struct impression_reading *r)
{
    struct guess *g = r->log.g;
    struct guess_column *c = g->group ? guess_find(g, g->group) : NULL;
    if (r->list.c || !c || c->said != SAID_GROUP) return;
    event_table_add(&r->log.table, c);
    r->list =
        (struct log_role){event_table_find(&r->log.table, c), "the file format says so"};
}

/* ---- what follows from the roles ---- */

static const struct guess_column *id_of(const struct log_role *role)
{
    return role->c && role->c->column->kind == GUESS_ID ? role->c->column : NULL;
}

/* guess_kinds() goes by names, and may have taken the time at which the item was created. */
static void take_time(struct log_reading *l, struct guess_impressions *m)
{
    struct guess *g = l->g;
    if (!l->time.c) return;
    struct guess_column *c = l->time.c->column,
                        *before = g->when ? guess_find(g, g->when) : NULL;
    const struct guess_profile *p = c->profile;
    /* A time that the rows of a list share is not that of a click, so it may have gaps. */
    bool is_of_lists = m->has_lists && !m->spans_times && 10 * p->present >= 9 * p->rows;
    if (!l->q->time && (c->doubt || !(is_of_lists || times_cover_rows(c)))) return;
    if (c->time == TIME_NONE) {
        if (!l->q->time && !m->has_lists) return;
        c->time = TIME_OTHER;
        for (enum guess_time form = TIME_SECONDS; form < TIME_OTHER; form++)
            if (l->time.c->is_clock && 2 * p->times[form] > p->values) c->time = form;
    }
    if (before && before != c)
        guess_leave_out(
            before, guess_print(g, "another timestamp; %s is used as the time of the row",
                                c->name));
    c->kind = GUESS_TIME;
    c->unsure = false;
    g->when = c->name;
    if (l->time.c->is_clock) m->time = c;
}

static const char *text_of(struct guess *g, const struct guess_column *c)
{
    const char *name = times_expression(g, c);
    return c->has_missing ? guess_print(g, "coalesce(concat(%s), \"\")", name) : name;
}

static void take_lists(struct impression_reading *r, struct guess_impressions *m)
{
    struct log_reading *l = &r->log;
    struct guess *g = l->g;
    const struct event_column *list = r->list.c;
    assert(list->keys.n > 0);
    m->has_lists = true;
    m->list = list->column;
    m->why = r->list.why;
    m->contiguous = pattern_is_contiguous(&l->table, list);
    m->spans_times = !l->time.c || pattern_dependence(&l->table, list, l->time.c) < 1;
    m->mean_length = (double)list->present / (double)list->keys.n;
    if (m->list) {
        m->list_text = guess_print(g, "concat(%s)", text_of(g, m->list));
        g->group = m->list->name;
        /* With --group, all rows of a user may be one list. */
        if (list != l->user.c)
            guess_leave_out(list->column, "the id of a list, which does not come again");
        return;
    }
    assert(list == &r->moments && l->time.c);
    for (size_t k = 0; k < list->keys.n && !g->data.train.items.given; k++)
        m->may_be_torn |= list->values[k].rows == 1;
    const char *visitor = r->visitor ? text_of(g, r->visitor->column) : NULL;
    g->group = m->list_text =
        guess_print(g, "concat(%s)",
                    guess_append(g, visitor, ", \"/\", ", text_of(g, l->time.c->column)));
}

/* The labels cannot reveal an outcome that all rows of a list share, so its name must. An article's
 * usual reading time is known beforehand, and stays. */
static void drop_outcomes(struct impression_reading *r)
{
    struct log_reading *l = &r->log;
    LOG_COLUMNS (c, l) {
        struct guess_column *column = c->column;
        if (column->kind == GUESS_OUT || column->said == SAID_TOKEN || log_has_role(l, c))
            continue;
        if (name_tells_reaction(column->name) &&
            impression_reading_decides(r, r->list.c, c))
            guess_leave_out(column, GUESS_OUTCOME);
    }
}

static enum status describe(struct impression_reading *r, struct error *err)
{
    struct log_reading *l = &r->log;
    struct guess_impressions *m = arena_take(l->g->arena, 1, sizeof *m);
    if (!m) return guess_no_memory(err);
    if (r->list.c) take_lists(r, m);
    m->user = id_of(&l->user);
    m->item = id_of(&l->item);
    bool is_log = m->has_lists || (m->item && (m->user || l->time.c));
    if (is_log || l->q->time) take_time(l, m);
    if (l->q->user && m->user && !l->g->group) l->g->group = m->user->name;
    if (!is_log) return ST_OK;
    if (r->position) {
        m->position = r->position->column;
        guess_leave_out(r->position->column,
                        "the position in the list, which is only a bias in training");
    }
    drop_outcomes(r);
    l->g->impressions = m;
    return ST_OK;
}

static enum status read_roles(struct impression_reading *r, struct error *err)
{
    struct log_reading *l = &r->log;
    TRY(take_options(r, err));
    take_group_of_format(r);
    if (!source_is_sparse(l->g->data.train.format)) TRY(add_columns(l, err));
    if (!l->table.n_columns) return ST_OK;
    TRY(event_table_read_head(&l->table, guess_rows(l->g, l->q->rows), err));
    if (r->list.c && r->list.c->keys.n == r->list.c->present) {
        if (!l->q->group) return ST_OK;
        return error_set(
            err, ST_USAGE,
            "--group: no two inspected rows share a value of '%s'; name the column with the id of a list",
            l->q->group);
    }
    TRY(impression_reading_find(r, err));
    return describe(r, err);
}

enum status impressions_find_roles(struct guess *g, const struct guess_request *q,
                                   struct error *err)
{
    struct impression_reading r = {.log = {.g = g, .q = q, .table = {.g = g}}};
    enum status st = read_roles(&r, err);
    impression_reading_close(&r);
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
    text_comment(
        b, 2,
        "The position in the list. Training learns its effect as a bias, and scores leave it out.");
    text_entry(b, "  - {name: ", name, "");
    if (guess_find(g, name) != c) text_entry(b, ", column: ", c->name, "");
    buffer_puts(b, ", kind: one_hot, max_levels: 50, training_only: true}\n");
}

static void add_role(struct buffer *b, const char *role, const struct guess_column *c)
{
    if (c)
        buffer_printf(b, "'%s' as the %s", c->name, role);
    else
        buffer_printf(b, "no %s", role);
}

/* Says what the user can do about a time that counters cannot use. */
static void tell_unused_time(const struct guess *g)
{
    for (const struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        bool is_when = g->when && !strcmp(g->when, c->name);
        if (c->time == TIME_NONE || (g->when && !is_when)) continue;
        const char *why = NULL;
        if (c->join)
            why =
                is_when
                    ? "is in a side table; put the time and the user into the log itself"
                    : NULL;
        else if (c->time == TIME_OTHER)
            why = "has an unknown unit; convert it to seconds since 1970";
        if (!why) continue;
        log_line(LOG_WARN, "init", "the draft has no counters, because the time '%s' %s",
                 c->name, why);
        return;
    }
}

void impressions_tell_roles(const struct guess *g)
{
    const struct guess_impressions *m = g->impressions;
    const struct items_cfg *items = &g->data.train.items;
    struct buffer roles = {0};
    if (items->given)
        log_line(
            LOG_INFO, "init",
            "'%s' holds the shown items, so the draft reads one row for each, with the item in '%s'",
            items->of, items->name);
    add_role(&roles, "user, ", m->user);
    add_role(&roles, "item and ", m->item);
    add_role(&roles, "time", m->time);
    if (!roles.failed)
        log_line(
            LOG_INFO, "init",
            "the rows are impressions, with %s; --user, --item and --time name other columns",
            roles.text);
    buffer_close(&roles);
    if (m->has_lists)
        log_line(LOG_INFO, "init",
                 "'%s' is the list, because %s; a list has %.1f rows on average%s",
                 g->group, m->why, m->mean_length,
                 m->contiguous ? "" : ", which are scattered over the files");
    else
        log_line(
            LOG_INFO, "init",
            "no column tells which rows were shown together; if one does, name it with --group COLUMN");
    if (m->has_lists && !m->contiguous)
        log_line(
            LOG_INFO, "init",
            "the draft has no loss within the list; sort the rows by the list to get one");
    if (m->has_lists && m->item && !m->time) tell_unused_time(g);
    if (m->position)
        log_line(
            LOG_INFO, "init",
            "'%s' is the position in the list, so it is a bias that only training reads",
            m->position->name);
}
