#include "cli/init/impressions/survey.h"

#include <string.h>

#include "cli/init/guess_impl.h"
#include "cli/init/impressions/roles.h"
#include "cli/init/log/log_patterns.h"
#include "cli/init/log/log_reading.h"
#include "common/math/fmath.h"

/* ---- columns ---- */

static bool is_passing(struct event_table *t, const struct event_column *c)
{
    size_t n_older = t->n_rows * 4 / 5, n_newer = 0, n_unknown = 0;
    memset(t->marks, 0, c->keys.n * sizeof *t->marks);
    for (size_t i = 0; i < t->n_rows; i++) {
        uint32_t code = c->codes[t->order[i]];
        if (code == NO_VALUE) continue;
        if (i < n_older) t->marks[code] = 1;
        n_newer += i >= n_older;
        n_unknown += !t->marks[code];
    }
    return 2 * n_unknown > n_newer;
}

/* Small numbers are ids of many things, so the name must suggest an item too. */
static bool is_another_item(const struct event_table *t, const struct event_column *c)
{
    size_t n_items = 0;
    for (size_t k = 0; k < c->keys.n; k++)
        if (key_set_find(&t->items, c->keys.keys[k]) != SET_NONE)
            n_items += c->values[k].rows;
    return 2 * n_items > c->present && name_says(c->column->name, ROLE_ITEM);
}

static struct surveyed_column survey_column(struct log_reading *l,
                                            const struct guess_column *column)
{
    enum { ITEMS_IN_A_CATEGORY = 3 };
    struct event_table *t = &l->table;
    const struct event_column *c = event_table_find(t, column);
    struct surveyed_column s = {.is_passing = c && is_passing(t, c)};
    if (c == l->item.c || c == l->user.c) return s;
    bool is_of_item = c && pattern_dependence(t, l->item.c, c) > 0.95;
    if (column->join)
        is_of_item = !strcmp(column->join->key.text, l->item.c->column->name);
    s.is_of_item = is_of_item;
    s.is_category = is_of_item && ITEMS_IN_A_CATEGORY * column->distinct <= t->items.n;
    s.is_another_item = c && !is_of_item && is_another_item(t, c);
    return s;
}

/* ---- items ---- */

/* The geometric mean over the rows. */
static double typical_rows(const struct event_column *c)
{
    double sum = 0;
    for (size_t k = 0; k < c->keys.n; k++)
        sum += (double)c->values[k].rows * fmath_log((double)c->values[k].rows);
    return fmath_exp(sum / (double)c->present);
}

static double share_of_repeats(struct log_reading *l)
{
    struct event_table *t = &l->table;
    const struct event_groups *users = event_table_group(t, l->user.c);
    size_t n_repeats = 0;
    /* An item's mark is the last user who had it, counted from 1. */
    memset(t->marks, 0, l->item.c->keys.n * sizeof *t->marks);
    for (uint32_t user = 0; user < users->n; user++) {
        for (size_t i = users->start[user]; i < users->start[user + 1]; i++) {
            uint32_t item = l->item.c->codes[users->rows[i]];
            if (item == NO_VALUE) continue;
            n_repeats += t->marks[item] == user + 1;
            t->marks[item] = user + 1;
        }
    }
    return (double)n_repeats / (double)t->n_rows;
}

/* ---- the log ---- */

/* NULL for a column of a side table, which the table does not read. */
static struct event_column *add_column(struct log_reading *l,
                                       const struct guess_column *c)
{
    if (!c || c->join) return NULL;
    event_table_add(&l->table, &l->g->columns[c - l->g->columns]);
    return event_table_find(&l->table, c);
}

static enum status read_log(struct log_reading *l, struct error *err)
{
    enum {
        HEAD_ROWS = 10000
    }; /* they tell whether there are users enough for a sample */
    const struct guess *g = l->g;
    for (size_t i = 0; i < g->n_own; i++)
        if (g->columns[i].kind == GUESS_ID) add_column(l, &g->columns[i]);
    TRY(event_table_read_head(&l->table, HEAD_ROWS, err));
    TRY(event_table_read_users(&l->table, l->user.c, l->item.c, err));
    return event_table_sort(&l->table, l->time.c, err);
}

static enum status measure(struct log_reading *l, struct error *err)
{
    struct guess *g = l->g;
    const struct event_table *t = &l->table;
    struct guess_retrieval measured = {.is_real_time = true};
    TRY(log_measure(l, &measured, err));
    if (!l->n_times || !l->item.c->present) return ST_OK;
    /* A few stray times must not set the span. */
    size_t n_stray = l->n_times / 100;
    double span = l->times[l->n_times - 1 - n_stray] - l->times[n_stray];
    if (span <= 0) return ST_OK;

    struct log_survey *s = arena_take(g->arena, 1, sizeof *s);
    struct surveyed_column *columns = arena_take(g->arena, g->n_columns, sizeof *columns);
    if (!s || !columns) return guess_no_memory(err);
    *s = (struct log_survey){.lifetime = measured.log.lifetime,
                             .is_short_lived = guess_is_short_lived(&measured.log),
                             .span = span,
                             .item_rows = typical_rows(l->item.c) * (double)t->all_rows /
                                          (double)t->n_rows,
                             .repeats = l->user.c == l->time.c ? 0 : share_of_repeats(l),
                             .columns = columns};
    for (size_t i = 0; i < g->n_columns; i++)
        if (g->columns[i].kind == GUESS_ID) columns[i] = survey_column(l, &g->columns[i]);
    g->survey = s;
    return ST_OK;
}

enum status survey_log(struct guess *g, struct error *err)
{
    if (!g->impressions) return ST_OK;
    struct log_reading l = {.g = g, .table = {.g = g}};
    l.item.c = add_column(&l, g->impressions->item);
    l.time.c = add_column(&l, g->impressions->time);
    l.user.c = add_column(&l, g->impressions->user);
    if (!l.item.c || !l.time.c || !l.time.c->is_clock) return ST_OK;
    /* Without users, each time stands for one visitor. */
    if (!l.user.c) l.user = l.time;
    enum status st = read_log(&l, err);
    if (st == ST_OK) st = measure(&l, err);
    mem_free(l.times);
    event_table_close(&l.table);
    return st;
}
