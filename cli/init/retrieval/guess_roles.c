/* Finds the user, the item, the order of events and the table of items in a log without labels. */
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/retrieval/guess_retrieval.h"

/* ---- positions ---- */

/* Whether the column numbers a user's events. An `order` that is mostly 0 or 1 is a purchase. */
static bool is_position(const struct guess_column *c)
{
    enum { FEWEST_POSITIONS = 5 };
    const struct guess_profile *p = c->profile;
    bool is_whole = p->whole == p->rows && p->low >= 0;
    bool is_spread = p->tally.n >= FEWEST_POSITIONS && p->usual_mean > 2;
    return guess_hints(c->name) & HINT_POSITION && is_whole && is_spread;
}

static bool has_hint(const struct guess *g, unsigned hint)
{
    for (size_t i = 0; i < g->n_own; i++)
        if (guess_hints(g->columns[i].name) & hint) return true;
    return false;
}

bool guess_wants_retrieval(const struct guess *g, const struct guess_request *q)
{
    if (q->user || q->item) return true;
    if (!q->may_retrieve || q->labels.n || source_is_sparse(g->data.train.format))
        return false;
    bool named = has_hint(g, HINT_USER) && has_hint(g, HINT_ITEM);
    /* In such a log, a side table describes users or items. In any other, it may hold the label. */
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        bool is_attribute =
            named && i >= g->n_own && !(guess_hints(c->name) & HINT_OUTCOME);
        if (guess_may_be_label(c) && !is_attribute && !(named && is_position(c)))
            return false;
    }
    return true;
}

/* ---- the user and the item ---- */

static enum status take_asked(struct guess *g, const char *option, const char *name,
                              struct guess_role *role, struct error *err)
{
    if (!name) return ST_OK;
    struct guess_column *c = guess_find(g, name);
    if (!c || c >= g->columns + g->n_own) {
        error_set(err, ST_USAGE, "%s: the log has no column '%s'", option, name);
        return c ? error_hint(err, ST_USAGE,
                              "name a column of --data, not of a side table")
                 : raw_columns_tell(g->found, g->cause, err);
    }
    *role = (struct guess_role){c, guess_print(g, "%s names it", option)};
    return ST_OK;
}

static void take_by_name(struct guess *g, unsigned hint, struct guess_role *role,
                         const struct guess_role *other)
{
    for (struct guess_column *c = g->columns; !role->column && c < g->columns + g->n_own;
         c++)
        if (c != other->column && guess_hints(c->name) & hint)
            *role = (struct guess_role){c, "its name says so"};
}

/* If the log has just as many other ids as roles are open, they take them: the user first. */
static void take_remaining(struct guess *g, struct guess_retrieval *r)
{
    struct guess_column *ids[2];
    size_t n = 0, n_open = (size_t)!r->user.column + (size_t)!r->item.column;
    for (struct guess_column *c = g->columns; c < g->columns + g->n_own; c++) {
        if (c->kind != GUESS_ID || c == r->user.column || c == r->item.column ||
            is_position(c))
            continue;
        if (n == n_open) return;
        ids[n++] = c;
    }
    if (n == 2) {
        r->user = (struct guess_role){ids[0], "it is the first of two columns of ids"};
        r->item = (struct guess_role){ids[1], "it is the second of two columns of ids"};
    } else if (n == 1 && n_open == 1) {
        *(r->user.column ? &r->item : &r->user) =
            (struct guess_role){ids[0], "it is the only other column of ids"};
    }
}

static enum status check_role(const struct guess *g, const struct guess_role *role,
                              const char *what, struct error *err)
{
    const struct guess_column *c = role->column;
    if (c->kind == GUESS_ID) return ST_OK;
    error_set(err, ST_DATA, "%s: column '%s' cannot identify the %s (%s)",
              g->data.train.files.v[0], c->name, what,
              c->why ? c->why : "it does not hold one id in each row");
    return error_hint(err, ST_DATA,
                      "name another column with --%s, or inspect more rows with --rows",
                      what);
}

static enum status check_roles(const struct guess *g, const struct guess_request *q,
                               const struct guess_retrieval *r, struct error *err)
{
    if (!r->user.column || !r->item.column) {
        const char *what = r->user.column ? "item" : "user";
        if (q->user || q->item)
            return error_set(err, ST_USAGE,
                             "no column is clearly the %s; name it with --%s COLUMN",
                             what, what);
        error_set(
            err, ST_USAGE,
            "no --label was given, no column is binary or has a typical label name such "
            "as click or rating, and no column is clearly the %s",
            what);
        return error_hint(
            err, ST_USAGE,
            "choose the label with --label COLUMN or --label 'rating >= 4', or draft "
            "retrieval with --user COLUMN --item COLUMN");
    }
    if (r->user.column == r->item.column)
        return error_set(err, ST_USAGE,
                         "--user and --item must name two columns, but both name '%s'",
                         r->user.column->name);
    TRY(check_role(g, &r->user, "user", err));
    return check_role(g, &r->item, "item", err);
}

/* ---- the other columns ---- */

static void find_order(struct guess *g, struct guess_retrieval *r)
{
    struct guess_column *c = g->when ? guess_find(g, g->when) : NULL;
    for (size_t i = 0; !c && i < g->n_own; i++)
        if (is_position(&g->columns[i]) && &g->columns[i] != r->user.column &&
            &g->columns[i] != r->item.column)
            c = &g->columns[i];
    if (!c) return;
    /* The sum makes it a plain number, which is not read as a date. */
    bool is_date = g->when && c->time != TIME_OTHER;
    r->order = guess_print(g, is_date ? "%s" : "%s + 0", guess_quoted(g, c->name));
    if (!g->when)
        guess_leave_out(c, "the position of an event, which orders the history");
}

/* Why the column is no input, or NULL. The sides add up embeddings, so they take only ids. */
static const char *why_unused(const struct guess_retrieval *r,
                              const struct guess_column *c)
{
    if (!c->join) return "it may describe the event instead of the user or the item";
    if (c->join != r->items) return "its side table is not that of the items";
    if (c->doubt) return c->doubt;
    if (c->kind != GUESS_ID && c->kind != GUESS_LIST)
        return "numbers need item_side.layers";
    return NULL;
}

static void choose_inputs(struct guess *g, struct guess_retrieval *r)
{
    for (size_t i = 0; i < g->data.n_joins && !r->items; i++)
        if (!strcmp(g->data.joins[i].key.text, r->item.column->name))
            r->items = &g->data.joins[i];
    for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        c->unsure = false;
        bool has_role = c == r->user.column || c == r->item.column || c->name == g->when;
        if (!has_role && c->kind != GUESS_OUT && why_unused(r, c))
            guess_leave_out(c, why_unused(r, c));
    }
}

enum status guess_roles(struct guess *g, const struct guess_request *q, struct error *err)
{
    struct guess_retrieval *r = arena_take(g->arena, 1, sizeof *r);
    g->tasks = arena_take(g->arena, 1, sizeof *g->tasks);
    if (!r || !g->tasks) return guess_no_memory(err);
    g->retrieval = r;
    TRY(take_asked(g, "--user", q->user, &r->user, err));
    TRY(take_asked(g, "--item", q->item, &r->item, err));
    take_by_name(g, HINT_USER, &r->user, &r->item);
    take_by_name(g, HINT_ITEM, &r->item, &r->user);
    if (r->user.column) r->user.column->said = SAID_TOKEN;
    if (r->item.column) r->item.column->said = SAID_TOKEN;
    TRY(guess_kinds(g, err));
    take_remaining(g, r);
    TRY(check_roles(g, q, r, err));
    find_order(g, r);
    choose_inputs(g, r);
    guess_leave_out(r->user.column, "the history stands for the user");
    g->group = NULL;
    g->tasks[g->n_tasks++] = (struct guess_task){
        .name = "next", .loss = LOSS_SOFTMAX, .labelled = g->rows_seen};
    return ST_OK;
}
