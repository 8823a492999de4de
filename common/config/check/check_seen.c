/* Chooses the counter that lists the items which each user has seen. It is the list counter that retrieve.seen
 * names, or else one that is added here. Afterwards retrieve.seen has that counter's name, or is NULL if nothing
 * counts as seen. */
#include <string.h>

#include "common/config/config.h"
#include "common/config/seen.h"
#include "common/upgrade/config.h"

/* The smallest `gap` that the list counter of retrieve.seen may have. A list starts anew after its user has paused
 * for that long. Evaluation ignores this restart, so the gap must be so long that it only affects users who have
 * left. */
static const double LEAST_GAP_S = 30 * 86400;

const struct counter_cfg *seen_items(const struct data_cfg *data)
{
    if (!data->n_counters) return NULL;
    const struct counter_cfg *last = &data->counters[data->n_counters - 1];
    return counter_is_seen_items(last) ? last : NULL;
}

bool seen_needs_event(const struct data_cfg *data, const struct source_cfg *source)
{
    const char *where = source->where.text;
    for (size_t i = 0; where && i < data->n_joins; i++) {
        const char *flag = data->joins[i].events.flag;
        if (flag && !strcmp(flag, where)) return true;
    }
    return false;
}

const struct text_cfg *seen_clock(const struct data_cfg *data)
{
    if (data->time.text) return &data->time;
    for (size_t i = 0; i < data->n_counters; i++)
        if (data->counters[i].time.text) return &data->counters[i].time;
    return NULL;
}

/* Returns the longest list counter of the user's items, or NULL. The items of a session are not all that a user has
 * seen, so a list with `gap` does not count. */
static const struct counter_cfg *longest_list(const struct data_cfg *data, const char *item_column)
{
    const struct counter_cfg *best = NULL;
    for (size_t i = 0; i < data->n_counters; i++) {
        const struct counter_cfg *c = &data->counters[i];
        if (c->kind != COUNTER_LIST || c->gap > 0 || counter_is_seen_items(c)) continue;
        bool is_users = c->of.n == 1 && !strcmp(c->of.v[0], data->user.text);
        bool lists_items = !strcmp(c->value.text, item_column);
        if (is_users && lists_items && (!best || c->last > best->last)) best = c;
    }
    return best;
}

const struct counter_cfg *seen_longest_list(const struct data_cfg *data)
{
    const struct counter_cfg *seen = seen_items(data);
    return seen ? longest_list(data, seen->value.text) : NULL;
}

bool seen_is_unhashed(const struct data_cfg *data, const struct counter_cfg *c)
{
    return counter_is_seen_items(c) && seen_longest_list(data);
}

void seen_use_longest_list(struct settings *s)
{
    const struct counter_cfg *list = seen_longest_list(&s->data);
    if (!list) return;
    s->tasks[s->n_ranking_tasks].retrieve.seen.text = list->name;
    s->data.n_counters--;
}

bool counter_has_histories(const struct settings *s, const struct counter_cfg *c)
{
    const char *seen = s->retrieve ? s->retrieve->seen.text : NULL;
    return counter_is_untimed(c) || (seen && !strcmp(seen, c->name));
}

/* Whether a list counter may hold item ids. Any expression that mentions the item's column may give them. */
static bool may_list_items(const struct counter_cfg *c, const struct retrieve_cfg *r)
{
    const char *value = c->value.text;
    return !strcmp(value, r->item_column) || (strpbrk(value, "(`") && strstr(value, r->item_column));
}

static bool is_of_item(const struct retrieve_cfg *r, const char *column)
{
    for (size_t i = 0; i < r->columns.n; i++)
        if (!strcmp(r->columns.v[i], column)) return true;
    return !strcmp(r->item_column, column);
}

static enum status warn_of_meaning(struct settings *s, const struct retrieve_cfg *r, const struct counter_cfg *c,
                                   struct error *err)
{
    if (!may_list_items(c, r))
        TRY(config_warn(s, err, r->seen.at,
                        "retrieve.seen: the list %s has values of %s, but they are taken "
                        "for ids of items; name a list with value: %s",
                        c->name, c->value.text, r->item_column));
    for (size_t i = 0; i < c->of.n; i++)
        if (is_of_item(r, c->of.v[i]))
            return config_warn(s, err, r->seen.at,
                               "retrieve.seen: the list %s is grouped by %s, which belongs to "
                               "the item, so it does not tell what a user has seen; name a "
                               "list whose 'of' is the user",
                               c->name, c->of.v[i]);
    return ST_OK;
}

static enum status check_named(struct settings *s, const struct retrieve_cfg *r, struct error *err)
{
    const struct counter_cfg *c = counter_named(&s->data, r->seen.text);
    if (c && c->kind == COUNTER_LIST && (c->gap == 0 || c->gap >= LEAST_GAP_S)) return warn_of_meaning(s, r, c, err);
    config_fail(err, r->seen.at, "retrieve.seen: '%s' %s", r->seen.text,
                c ? "must be a list without 'gap', or with one of at least 30 d" : "is not in data.counters");
    return error_hint(err, ST_USAGE, "name a counter with 'last' and value: %s, or write seen: none", r->item_column);
}

/* Adds a list counter of the user's items, without times, and names it in retrieve.seen. */
static enum status add_list(struct settings *s, struct retrieve_cfg *r, size_t last, struct error *err)
{
    struct data_cfg *data = &s->data;
    const char *name = SEEN_ITEMS_NAME;
    while (name && counter_named(data, name)) name = arena_printf(s->arena, "%s_", name);
    struct counter_cfg *all = arena_take(s->arena, data->n_counters + 1, sizeof *all);
    if (!name || !all) return config_no_memory(err);
    for (size_t i = 0; i < data->n_counters; i++) all[i] = data->counters[i];
    all[data->n_counters++] = (struct counter_cfg){.name = name,
                                                   .of = {&data->user.text, 1, data->user.at},
                                                   .value = {r->item_column, r->at},
                                                   .last = last,
                                                   .others = last,
                                                   .prior_from_log = true,
                                                   .kind = COUNTER_LIST,
                                                   .at = r->at};
    data->counters = all;
    r->seen.text = name;
    return ST_OK;
}

enum status check_seen(struct settings *s, struct error *err)
{
    if (!s->retrieve) return ST_OK;
    struct retrieve_cfg *r = &s->tasks[s->n_ranking_tasks].retrieve;
    if (r->seen.text && !strcmp(r->seen.text, "none")) {
        r->seen.text = NULL;
        return ST_OK;
    }
    if (r->seen.text) return check_named(s, r, err);
    if (!s->data.user.text) return ST_OK;
    const bool has_list = counter_named(&s->data, SEEN_ITEMS_NAME) || longest_list(&s->data, r->item_column);
    if (!has_list && upgrade_reads_seen_items(s)) TRY(add_list(s, r, UPGRADE_SEEN_ITEMS_LAST, err));
    return add_list(s, r, SEEN_ITEMS_LAST, err);
}
