/* Runs the search for the columns of the user, the item, the time and the other roles, which all drafts share. */
#include "cli/init/columns/dropped_columns.h"
#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"

void log_choose(struct log_reading *l, struct log_role *role, log_merit_fn *merit, const char *why)
{
    struct event_column *best = NULL;
    double most = 0;
    if (role->c) return;
    LOG_COLUMNS (c, l) {
        double x = log_has_role(l, c) || c->column->kind == GUESS_LABEL ? 0 : merit(l, c);
        if (x < most || (x == most && (!best || c->keys.n <= best->keys.n))) continue;
        best = c;
        most = x;
    }
    *role = (struct log_role){best, best ? why : NULL};
}

bool log_decides(struct log_reading *l, const struct event_column *owner, const struct event_column *c)
{
    return owner && (c->keys.n < 2 || pattern_dependence(&l->table, owner, c) >= 0.98);
}

/* ---- the columns to look at ---- */

static enum status take_asked(struct log_reading *l, const char *option, const char *name, struct log_role *role,
                              struct error *err)
{
    struct guess *g = l->g;
    if (!name) return ST_OK;
    struct guess_column *column = guess_find(g, name);
    if (!column || column >= g->columns + g->n_own) {
        error_set(err, ST_USAGE, "%s: the log has no column '%s'", option, name);
        return column ? error_hint(err, ST_USAGE, "name a column of --data, not of a side table")
                      : raw_columns_tell(g->found, g->cause, err);
    }
    if (event_table_find(&l->table, column))
        return error_set(err, ST_USAGE, "%s: another option also names '%s', but two roles need two columns", option,
                         name);
    if (column->kind == GUESS_LABEL)
        return error_set(err, ST_USAGE, "%s: column '%s' is a label; name another column", option, name);
    event_table_add(&l->table, column);
    *role = (struct log_role){event_table_find(&l->table, column), guess_print(g, "%s names it", option)};
    return ST_OK;
}

static enum status take_options(struct log_reading *l, struct error *err)
{
    const struct guess_request *q = l->q;
    TRY(take_asked(l, "--user", q->user, &l->user, err));
    TRY(take_asked(l, "--item", q->item, &l->item, err));
    TRY(take_asked(l, "--session", q->session, &l->session, err));
    TRY(take_asked(l, "--time", q->time, &l->time, err));
    TRY(take_asked(l, "--event", q->event, &l->event, err));
    if (l->time.c && !l->time.c->is_clock && !guess_is_number(l->time.c->column->profile))
        return error_set(
            err, ST_USAGE,
            "--time: column '%s' holds neither times nor numbers; docs/reference/values.md lists the forms of times, and init takes those from 1980 to 2039",
            q->time);
    /* guess_kinds() has set g->group if the file format groups rows into lists. */
    if (!q->group) return take_asked(l, "the file format", l->g->group, &l->list, err);
    /* A --group column that is named like a user also gets the user's role. As a mere list id, it would be dropped
     * from the features. */
    if (!l->user.c && name_says(q->group, ROLE_USER) == NAME_PLAIN)
        TRY(take_asked(l, "--group", q->group, &l->user, err));
    if (!l->user.c || guess_find(l->g, q->group) != l->user.c->column)
        return take_asked(l, "--group", q->group, &l->list, err);
    l->list = (struct log_role){l->user.c, "--group names it"};
    return ST_OK;
}

/* The priority of a column. The table of events cannot hold all columns of a wide log, so those with the lowest
 * value are added first. */
enum column_rank { RANK_NAMED, RANK_ID, RANK_FLAG, RANK_NUMBER, RANK_NEVER };

static enum column_rank rank_of(const struct guess *g, const struct guess_column *c)
{
    if (c->kind == GUESS_LIST || c->width > 1 || c->said >= SAID_BAG || !*c->name || guess_is_dropped(g, c->name))
        return RANK_NEVER;
    if (g->n_own <= EVENT_COLUMNS || c->read || c->doubt || c->time || name_tells_role(c->name) ||
        name_tells_reaction(c->name))
        return RANK_NAMED;
    if (c->kind == GUESS_NUMBER) return RANK_NUMBER;
    return c->profile->tally.n > 2 ? RANK_ID : RANK_FLAG;
}

/* Adds the log's columns to the table of events, in the order of their priority, until it is full. In a ranking
 * draft, it skips those that the evaluation files lack, so that they are not chosen as the user, the item or the
 * like. */
static enum status add_columns(struct log_reading *l, struct error *err)
{
    struct guess *g = l->g;
    struct raw_columns eval = {0};
    if (l->has_labels && g->data.eval.files.n) TRY(raw_columns_read(&g->data, &g->data.eval, &eval, err));
    for (enum column_rank rank = RANK_NAMED; rank < RANK_NEVER; rank++)
        for (size_t i = 0; i < g->n_own && l->table.n_columns < EVENT_COLUMNS; i++)
            if (rank_of(g, &g->columns[i]) == rank && (!eval.n || guess_contains(eval.names, eval.n, g->names[i])))
                event_table_add(&l->table, &g->columns[i]);
    raw_columns_close(&eval);
    return ST_OK;
}

/* ---- the whole ---- */

/* Treats placeholder ids such as "guest" as missing, so that they distort no statistic. It does so in the user's
 * column if that is known, else in the columns that are named like a user, or else in all that may hold ids. */
static enum status hide_guests(struct log_reading *l, struct error *err)
{
    if (l->user.c) return log_hide_guests(l, l->user.c, err);
    bool is_named = guess_has_name_of(l->g, ROLE_USER);
    LOG_COLUMNS (c, l) {
        const char *name = c->column->name;
        bool has_ids = c->column->kind == GUESS_ID && !c->is_clock && c->keys.n > EVENT_TEXTS;
        if (is_named ? name_says(name, ROLE_USER) != NAME_OTHER : has_ids && !name_tells_role(name))
            TRY(log_hide_guests(l, c, err));
    }
    return ST_OK;
}

enum status log_find_roles(struct log_reading *l, struct error *err)
{
    /* Reads more rows than for the columns' statistics: without lists of shown items, a user's rows lie far apart. */
    uint64_t rows = l->q->rows ? l->q->rows : 5 * (uint64_t)GUESS_ROWS;
    if (l->has_labels) rows = guess_rows(l->g, l->q->rows);
    TRY(take_options(l, err));
    TRY(add_columns(l, err));
    if (!l->table.n_columns) return ST_OK;
    TRY(event_table_read_head(&l->table, rows, err));
    TRY(hide_guests(l, err));
    log_find_named_ids(l);
    log_find_clock(l);
    if (!l->has_labels) log_find_positions(l);
    TRY(event_table_sort(&l->table, l->time.c, err));
    if (l->has_labels) return l->q->may_retrieve ? log_find_lists(l, err) : ST_OK;
    log_find_other_ids(l);
    if (!l->user.c || !l->item.c) return ST_OK;
    const struct event_column *sorted_by = l->time.c;
    log_find_order(l);
    if (l->time.c != sorted_by) TRY(event_table_sort(&l->table, l->time.c, err));
    return log_find_event(l, err);
}

void log_close(struct log_reading *l)
{
    event_table_close(&l->table);
    mem_free(l->times);
    mem_free(l->moments.codes);
    mem_free(l->moments.values);
    key_set_close(&l->moments.keys);
}
