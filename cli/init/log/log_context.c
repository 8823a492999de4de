/* Decides what the columns other than the user, item, session, time and event are good for: as context, to describe
 * the item, or for nothing. */
#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/log/log_reading.h"
#include "common/config/seen.h"

/* A column counts as constant within a visit, or for an item, if this share of the rows agree. It is below 1,
 * because a device may change within a visit, and an item's category now and then. */
static const double NEARLY_ALWAYS = 0.9;

static const struct event_column *visit_of(const struct log_reading *l)
{
    return l->session.c ? l->session.c : l->user.c;
}

bool log_is_attribute(struct log_reading *l, const struct event_column *c)
{
    return log_decides(l, visit_of(l), c) || log_decides(l, l->item.c, c);
}

/* ---- columns that give the future away ---- */

static bool counts_rows_of(const struct log_reading *l, const struct event_column *owner, const struct event_column *c)
{
    size_t equal = 0, rows = 0;
    for (size_t row = 0; owner && row < l->table.n_rows; row++) {
        size_t size = owner->codes[row] == NO_VALUE ? 0 : owner->values[owner->codes[row]].rows;
        rows += size > 1;
        equal += size > 1 && event_number(c, row) == (double)size;
    }
    return 4 * equal > 3 * rows;
}

/* Whether the column is a flag that tells whether the visit has an event of the goal, such as a purchase. */
static bool tells_goal(struct log_reading *l, const struct guess_retrieval *r, const struct event_column *c)
{
    if (!r->goal || c->keys.n != 2) return false;
    const struct event_groups *visits = event_table_group(&l->table, visit_of(l));
    size_t n[2][2] = {{0}}; /* counts by the column's value, and by whether the visit has a goal event */
    for (size_t k = 0; k < visits->n; k++) {
        uint32_t flag = c->codes[visits->rows[visits->start[k]]];
        bool has_goal = false;
        for (size_t i = visits->start[k]; i < visits->start[k + 1]; i++) {
            uint32_t kind = l->event.c->codes[visits->rows[i]];
            has_goal |= kind != NO_VALUE && l->event.c->values[kind].text == r->goal->value;
        }
        if (flag != NO_VALUE) n[flag][has_goal]++;
    }
    for (size_t yes = 0; yes < 2; yes++)
        if (10 * (n[yes][0] + n[1 - yes][1]) < n[yes][1] && n[1 - yes][0]) return true;
    return false;
}

static bool tells_future(struct log_reading *l, const struct guess_retrieval *r, const struct event_column *c)
{
    return name_tells_future(c->column->name) || counts_rows_of(l, l->session.c, c) ||
           counts_rows_of(l, l->user.c, c) || tells_goal(l, r, c);
}

/* ---- columns of the log ---- */

static bool has_few_values(const struct event_column *c)
{
    enum { MOST_VALUES = 1000, ROWS_OF_VALUE = 20 };
    return c->keys.n > 1 && c->keys.n <= MOST_VALUES && c->keys.n * ROWS_OF_VALUE <= c->present;
}

static const char *add_to(struct guess_columns *list, struct guess_column *c, const char *why)
{
    list->v[list->n++] = c;
    return why;
}

/* Adds the column to r's columns that describe the item, the user or the event, if it does. Returns the reason why
 * the column is not an ordinary feature. */
static const char *sort_column(struct log_reading *l, struct guess_retrieval *r, struct guess_column *column)
{
    const struct event_column *c = event_table_find(&l->table, column);
    if (column->kind == GUESS_TIME || (c && log_is_time(c))) return "a time that does not order the events";
    if (column->doubt) return column->doubt;
    if (!c) return "it may describe the event instead of the user or the item";
    if (tells_future(l, r, c)) return "it is known only after later events";
    if (c->is_position) return "a position that does not order the user's events";
    if (column->kind != GUESS_ID) return "it does not hold one category in each row, as context must";
    if (name_tells_repeat(column->name)) return "it follows from the user's history";
    double of_visit = pattern_dependence(&l->table, visit_of(l), c);
    double of_item = pattern_dependence(&l->table, l->item.c, c);
    if (of_item >= NEARLY_ALWAYS && of_item > of_visit)
        return add_to(&r->item_columns, column, "it belongs to the item");
    if (!has_few_values(c)) return "it has too few rows of each value to be context";
    if (of_visit >= NEARLY_ALWAYS) return add_to(&r->user_context, column, "it belongs to the user or the session");
    if (2 * c->present < l->table.n_rows || of_item > 0.75)
        return "it may describe the event instead of the user or the item";
    return add_to(&r->event_context, column, "it describes the event");
}

/* ---- side tables ---- */

/* Adds a column of a side table to the item's features and returns NULL, or returns the reason why it cannot be one.
 * Numbers and times cannot, because the drafted towers only add up the embeddings of ids. */
static const char *sort_joined(struct guess_retrieval *r, struct guess_column *c)
{
    if (c->join != r->items) return "its side table is not that of the items";
    if (c->kind == GUESS_OUT) return c->why;
    if (c->doubt) return c->doubt;
    if (c->kind == GUESS_TIME) return "a time of the item, which filters can read";
    if (c->kind == GUESS_NUMBER)
        return "a number of the item, which filters can read; as a feature it needs item_side.layers";
    return add_to(&r->item_features, c, NULL);
}

/* ---- all columns ---- */

static const char *why_no_feature(struct log_reading *l, struct guess_retrieval *r, struct guess_column *c)
{
    if (c == r->item.column || c == r->time.column) return NULL;
    if (c == r->user.column) return "the history stands for the user";
    if (c == r->session.column) return "the id of a session or basket, which does not come again";
    if (c == r->event.column) return "the kind of event";
    if (!strcmp(c->name, SEEN_ITEMS_NAME)) return "the built-in list of seen items has this name";
    if (c->join) return sort_joined(r, c);
    return c->kind == GUESS_OUT ? c->why : sort_column(l, r, c);
}

enum status log_describe_columns(struct log_reading *l, struct guess_retrieval *r, struct error *err)
{
    struct guess *g = l->g;
    struct guess_columns *lists[] = {&r->user_context, &r->event_context, &r->item_columns, &r->item_features};
    for (size_t i = 0; i < sizeof lists / sizeof(struct guess_columns *); i++) {
        lists[i]->v = arena_take(g->arena, g->n_columns, sizeof(struct guess_column *));
        if (!lists[i]->v) return guess_no_memory(err);
    }
    for (size_t i = 0; i < g->data.n_joins && !r->items; i++)
        if (!strcmp(g->data.joins[i].key.text, r->item.column->name)) r->items = &g->data.joins[i];
    for (struct guess_column *c = g->columns; c < g->columns + g->n_columns; c++) {
        const char *why = why_no_feature(l, r, c);
        c->unsure = false;
        if (why) guess_leave_out(c, why);
    }
    return ST_OK;
}
