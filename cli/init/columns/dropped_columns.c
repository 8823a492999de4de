#include "cli/init/columns/dropped_columns.h"

#include <string.h>

#include "cli/init/guess_impl.h"
#include "data/raw/raw.h"

bool guess_is_dropped(const struct guess *g, const char *name)
{
    return guess_contains(g->dropped.v, g->dropped.n, name);
}

/* Returns the option of `mtps init` that names the column as an id, or as the user, the item or the like; or NULL. */
static const char *option_that_uses(const struct guess_request *q, const char *name)
{
    const struct {
        const char *option, *column;
    } roles[] = {{"--user", q->user}, {"--item", q->item},   {"--session", q->session},
                 {"--time", q->time}, {"--event", q->event}, {"--group", q->group}};
    for (size_t i = 0; i < sizeof roles / sizeof *roles; i++)
        if (roles[i].column && !strcmp(roles[i].column, name)) return roles[i].option;
    return guess_contains(q->ids.v, q->ids.n, name) ? "--ids" : NULL;
}

enum status dropped_columns_take(struct guess *g, const struct guess_request *q, struct error *err)
{
    ARENA_ARRAY(g->arena, g->dropped.v, q->drop.n);
    ARENA_ARRAY(g->arena, g->hidden.v, q->drop.n);
    TRY(guess_status(g, ST_OK, err));
    for (size_t i = 0; i < q->drop.n; i++) {
        const char *name = guess_copy(g, q->drop.v[i]);
        const char *option = option_that_uses(q, name);
        if (option)
            return error_set(err, ST_USAGE, "--drop: %s also names column '%s'; name it in only one of them", option,
                             name);
        if (guess_is_dropped(g, name)) continue;
        g->dropped.v[g->dropped.n++] = name;
        if (!guess_labels_read(g, q, name)) g->hidden.v[g->hidden.n++] = name;
    }
    return ST_OK;
}

enum status dropped_columns_check(const struct guess *g, const struct raw_columns *known, struct error *err)
{
    for (size_t i = 0; i < g->dropped.n; i++) {
        if (guess_contains(known->names, known->n, g->dropped.v[i])) continue;
        error_set(err, ST_USAGE, "--drop: the data has no column '%s'", g->dropped.v[i]);
        return raw_columns_tell(known->found, known->cause, err);
    }
    if (g->hidden.n && !g->n_own)
        return error_set(err, ST_USAGE, "--drop: no column of the data is left; name fewer columns");
    return ST_OK;
}

void dropped_columns_hide(const struct guess *g, struct raw_columns *known)
{
    size_t n = 0;
    for (size_t i = 0; i < known->n; i++) {
        if (guess_contains(g->hidden.v, g->hidden.n, known->names[i])) continue;
        known->owner[n] = known->owner[i];
        known->names[n++] = known->names[i];
    }
    known->n = n;
}

void dropped_columns_leave_out(struct guess *g)
{
    for (size_t i = 0; i < g->dropped.n; i++) {
        struct guess_column *c = guess_find(g, g->dropped.v[i]);
        if (c && c->kind != GUESS_LABEL) guess_leave_out(c, DROPPED_REASON);
    }
}
