/* Decides whether the data are a log of events, and runs the stages that understand one. */
#include <string.h>

#include "cli/init/columns/guess_boolean.h"
#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "cli/init/retrieval/feed_popularity.h"
#include "cli/init/retrieval/guess_retrieval.h"
#include "common/base/log.h"
#include "common/base/text/shell_quote.h"

/* ---- labels ---- */

bool guess_asks_for_retrieval(const struct guess_request *q)
{
    if (q->labels.n || q->group) return false;
    return q->user || q->item || q->session || q->time || q->event || q->goal;
}

/* Whether the column has many different whole numbers, as a position does. This settles an ambiguous name: a column
 * `order` with many numbers is a position, but one that is mostly 0 or 1 is the label of a purchase. */
static bool has_many_numbers(const struct guess_column *c)
{
    enum { FEWEST_POSITIONS = 5 };
    const struct guess_profile *p = c->profile;
    return p->whole == p->rows && p->low >= 0 && p->tally.n >= FEWEST_POSITIONS && p->usual_mean > 2;
}

/* Whether the data certainly has a label column, judging mainly by the columns' names. */
static bool has_sure_label(const struct guess *g)
{
    bool is_named_log =
        guess_has_name_of(g, ROLE_ITEM) && (guess_has_name_of(g, ROLE_USER) || guess_has_name_of(g, ROLE_SESSION));
    for (size_t i = 0; i < g->n_columns; i++) {
        const struct guess_column *c = &g->columns[i];
        unsigned hints = guess_hints(c->name);
        if (!guess_may_be_label(c) || (is_named_log && hints & HINT_POSITION && has_many_numbers(c))) continue;
        /* A column of the main files counts as a label if it is named like an outcome or a quantity. A side table's
         * column counts whatever its name, unless the main files have columns named like a user and an item. In that
         * case the side table probably holds attributes of users or items, so its column counts only if named like
         * an outcome. */
        if (i >= g->n_own ? !is_named_log || hints & HINT_OUTCOME : hints & (HINT_OUTCOME | HINT_AMOUNT)) return true;
    }
    return false;
}

/* Whether the column's two values are words such as yes and no, or clicked and not_clicked. */
static bool says_yes_and_no(const struct guess_profile *p)
{
    char words[2][BOOLEAN_TEXT];
    size_t two[2];
    if (guess_is_number(p) || !guess_two_values(p, two)) return false;
    for (size_t i = 0; i < 2; i++)
        if (!boolean_fold((struct text){p->texts[two[i]], strlen(p->texts[two[i]])}, words[i])) return false;
    return boolean_of_pair(words[0], words[1]) < 2;
}

static bool reads_as_label(const struct guess_column *c)
{
    return guess_is_number(c->profile) || says_yes_and_no(c->profile);
}

static bool holds_kinds(const struct guess_column *c)
{
    return name_says(c->name, ROLE_EVENT) || interest_of(c->profile->texts[0]) != INTEREST_UNKNOWN;
}

/* Whether a column with two values has an evident other meaning than that of a label: it is the kind of event, a
 * position, a status, a category, or a constant of the user or the item. */
static bool is_explained(struct log_reading *l, struct guess_column *column)
{
    const struct event_column *c = event_table_find(&l->table, column);
    bool is_category = guess_hints(column->name) & HINT_KEY;
    if (!c || !l->user.c || !l->item.c) return false;
    if (c == l->event.c) return !says_yes_and_no(column->profile);
    if (log_has_role(l, c) || c->is_position || name_tells_repeat(column->name)) return true;
    if (name_tells_verdict(column->name) == VERDICT_QUANTITY && column->profile->low < 0) return true;
    if (log_is_status(c) && !reads_as_label(column)) return true;
    if (reads_as_label(column) ? is_category && l->event.c : is_category || l->event.c) return true;
    return log_is_attribute(l, c);
}

/* Sets *found to whether one of the log's two-valued columns, such as 0/1, is a label. Gives ST_USAGE if such a
 * column could equally name two kinds of events, such as view and purchase. */
static enum status find_label(struct log_reading *l, bool *found, struct error *err)
{
    const struct guess_column *unclear = NULL;
    *found = false;
    for (struct guess_column *c = l->g->columns; c < l->g->columns + l->g->n_own; c++) {
        if (c->is_time_part || c->profile->most != 1 || !guess_two_values(c->profile, (size_t[2]){0}) ||
            is_explained(l, c))
            continue;
        bool has_ids = l->user.c && l->item.c;
        *found |= reads_as_label(c) || !(has_ids || holds_kinds(c));
        if (has_ids) unclear = c;
    }
    if (*found || !unclear) return ST_OK;
    error_set(err, ST_USAGE,
              "column '%s' has two values, and it is unclear whether they are a label or kinds of events",
              unclear->name);
    return error_hint(err, ST_USAGE, "give %s for a label, --event %s for kinds of events, or --user %s for neither",
                      guess_label_option(l->g, unclear->name, unclear->profile->texts[0]),
                      shell_word(unclear->name).text, shell_word(l->user.c->column->name).text);
}

/* ---- roles ---- */

static enum status ask_for_roles(const struct log_reading *l, struct error *err)
{
    const char *what = l->user.c ? "item" : "user";
    if (guess_asks_for_retrieval(l->q))
        return error_set(err, ST_USAGE, "no column is clearly the %s; name it with --%s COLUMN%s", what, what,
                         l->user.c || l->item.c ? "" : ", and the item with --item COLUMN");
    error_set(err, ST_USAGE,
              "no column is clearly the %s; give --user COLUMN --item COLUMN for a feed, or --label COLUMN for ranking",
              what);
    raw_columns_tell(l->g->found, l->g->cause, err);
    if (*l->g->cause) return ST_USAGE;
    return error_hint(err, ST_USAGE, "a label may also be an expression, such as --label 'rating >= 4'");
}

static enum status check_id(const struct guess *g, const struct guess_column *c, const char *what, struct error *err)
{
    if (c->kind == GUESS_ID) return ST_OK;
    error_set(err, ST_DATA, "%s: column '%s' cannot identify the %s (%s)", g->data.train.files.v[0], c->name, what,
              c->why ? c->why : "it does not hold one id in each row");
    return error_hint(err, ST_DATA, "name another column with --%s, or inspect more rows with --rows", what);
}

static struct guess_role take_id(const struct log_role *role)
{
    if (!role->c) return (struct guess_role){0};
    role->c->column->said = SAID_TOKEN;
    return (struct guess_role){role->c->column, role->why};
}

/* ---- the whole ---- */

static enum status take_ids(struct log_reading *l, struct guess_retrieval *r, struct error *err)
{
    struct guess *g = l->g;
    r->user = take_id(&l->user);
    r->item = take_id(&l->item);
    r->session = take_id(&l->session);
    r->user_is_session = l->user_is_session || (!l->session.c && name_says(r->user.column->name, ROLE_SESSION));
    g->group = r->session.column ? r->session.column->name : NULL;
    TRY(guess_kinds(g, err));
    TRY(check_id(g, r->user.column, "user", err));
    return check_id(g, r->item.column, "item", err);
}

/* Warns if the values of the column that is taken for the user or the item do not fit that role. Only an option or a
 * clear name can have chosen such a column. */
static void warn_if_unfit(const struct log_reading *l, const struct event_column *c, enum column_role role)
{
    const char *why = log_why_unfit(l, c, role), *what = role == ROLE_USER ? "user" : "item";
    if (why)
        log_line(LOG_WARN, "init", "column '%s' is a poor choice for the %s, because %s; name another with --%s COLUMN",
                 c->column->name, what, why, what);
}

static enum status describe_log(struct log_reading *l, struct error *err)
{
    struct guess *g = l->g;
    struct guess_retrieval *r = arena_take(g->arena, 1, sizeof *r);
    g->tasks = arena_take(g->arena, 1, sizeof *g->tasks);
    if (!r || !g->tasks) return guess_no_memory(err);
    g->retrieval = r;
    g->tasks[g->n_tasks++] = (struct guess_task){.name = "next", .loss = LOSS_SOFTMAX, .labelled = g->rows_seen};
    TRY(take_ids(l, r, err));
    TRY(log_read_usable(l, r, err));
    if (!l->user.c->present || !l->item.c->present)
        return error_set(err, ST_DATA,
                         "%s: no row has real ids in both '%s' and '%s'; "
                         "name other columns with --user COLUMN --item COLUMN",
                         g->data.train.files.v[0], r->user.column->name, r->item.column->name);
    warn_if_unfit(l, l->user.c, ROLE_USER);
    warn_if_unfit(l, l->item.c, ROLE_ITEM);
    log_describe_order(l, r);
    log_find_failures(l, r);
    TRY(log_describe_behaviours(l, r, err));
    if (r->event.column) r->event.column->read = true;
    TRY(log_describe_columns(l, r, err));
    TRY(log_measure(l, r, err));
    log_hold_out(l, r);
    TRY(feed_popularity_test(l, r, err));
    for (const struct guess_column *c = g->columns; c < g->columns + g->n_own; c++)
        if (c != r->event.column && guess_hints(c->name) & HINT_OUTCOME && guess_two_values(c->profile, (size_t[2]){0}))
            log_line(LOG_WARN, "init",
                     "'%s' looks like a label, but the options ask for a feed, which does not predict it; "
                     "for a ranking model, name it with --label",
                     c->name);
    return ST_OK;
}

static enum status read_log(struct log_reading *l, struct error *err)
{
    bool has_label = false;
    TRY(log_find_roles(l, err));
    if (!guess_asks_for_retrieval(l->q)) TRY(find_label(l, &has_label, err));
    if (has_label) return ST_OK;
    return l->user.c && l->item.c ? describe_log(l, err) : ask_for_roles(l, err);
}

enum status guess_roles(struct guess *g, const struct guess_request *q, struct error *err)
{
    if (q->labels.n || q->group) return ST_OK;
    bool may_be_log = q->may_retrieve && !source_is_sparse(g->data.train.format);
    if (!guess_asks_for_retrieval(q) && (!may_be_log || has_sure_label(g))) return ST_OK;
    struct log_reading l = {.g = g, .q = q, .table = {.g = g}};
    enum status st = read_log(&l, err);
    log_close(&l);
    return st;
}
