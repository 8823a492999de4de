/* Finds the list counter of retrieve.seen, or adds one. Afterwards the key has that counter's name,
 * or NULL if nothing counts as seen. */
#include <string.h>

#include "common/config/config.h"

#define ADDED_NAME "seen_items"

enum { ADDED_LENGTH = 1000 };

/* The items of a session are not all that a user has seen. */
static bool lists_items(const struct counter_cfg *c, const struct retrieve_cfg *r)
{
    return c->kind == COUNTER_LIST && c->gap == 0 &&
           !strcmp(c->value.text, r->item_column);
}

static enum status check_named(const struct data_cfg *data, const struct retrieve_cfg *r,
                               struct error *err)
{
    const struct counter_cfg *c = counter_named(data, r->seen.text);
    if (c && c->kind == COUNTER_LIST && c->gap == 0) return ST_OK;
    config_fail(err, r->seen.at, "retrieve.seen: '%s' %s", r->seen.text,
                c ? "must be a list without 'gap'" : "is not in data.counters");
    return error_hint(err, ST_USAGE,
                      "name a counter with 'last' and value: %s, or write seen: none",
                      r->item_column);
}

/* The longest list of the user's items, or NULL. */
static const struct counter_cfg *find_fitting(const struct data_cfg *data,
                                              const struct retrieve_cfg *r)
{
    const struct counter_cfg *best = NULL;
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_cfg *c = &data->counters[i];
        bool is_users = c->of.n == 1 && !strcmp(c->of.v[0], data->user.text);
        if (is_users && lists_items(c, r) && (!best || c->last > best->last)) best = c;
    }
    return best;
}

static enum status add_counter(struct settings *s, struct retrieve_cfg *r,
                               struct error *err)
{
    struct data_cfg *data = &s->data;
    const struct counter_cfg *taken = counter_named(data, ADDED_NAME);
    if (taken) {
        config_fail(err, taken->at,
                    "data.counters: the name '" ADDED_NAME
                    "' is needed for retrieve.seen");
        return error_hint(err, ST_USAGE, "choose another name, or set retrieve.seen");
    }
    struct counter_cfg *all = arena_take(s->arena, data->n_counters + 1, sizeof *all);
    if (!all) return config_no_memory(err);
    for (size_t i = 0; i < data->n_counters; i++) all[i] = data->counters[i];
    all[data->n_counters++] =
        (struct counter_cfg){.name = ADDED_NAME,
                             .of = {&data->user.text, 1, data->user.at},
                             .value = {r->item_column, r->at},
                             .last = ADDED_LENGTH,
                             .others = ADDED_LENGTH,
                             .prior_from_log = true,
                             .kind = COUNTER_LIST,
                             .at = r->at};
    data->counters = all;
    r->seen.text = ADDED_NAME;
    return ST_OK;
}

bool counter_has_histories(const struct settings *s, const struct counter_cfg *c)
{
    const char *seen = s->retrieve ? s->retrieve->seen.text : NULL;
    return counter_is_untimed(c) || (seen && !strcmp(seen, c->name));
}

enum status check_seen(struct settings *s, struct error *err)
{
    if (!s->retrieve) return ST_OK;
    struct retrieve_cfg *r = &s->tasks[s->n_ranking_tasks].retrieve;
    if (r->seen.text && !strcmp(r->seen.text, "none")) {
        r->seen.text = NULL;
        return ST_OK;
    }
    if (r->seen.text) return check_named(&s->data, r, err);
    if (!s->data.user.text) return ST_OK;
    const struct counter_cfg *fitting = find_fitting(&s->data, r);
    if (!fitting) return add_counter(s, r, err);
    r->seen.text = fitting->name;
    return ST_OK;
}
