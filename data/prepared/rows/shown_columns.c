/* Guesses from the configuration which columns of a log of impressions hold the time and the shown item. */
#include "data/prepared/rows/shown_columns.h"

#include <string.h>

#include "common/config/seen.h"
#include "common/kinds/loss.h"
#include "data/feature/column_sources.h"
#include "data/feature/schema_plan.h"

static bool is_user(const struct data_cfg *data, const char *column)
{
    return data->user.text && !strcmp(data->user.text, column);
}

static bool has_binary_task(const struct settings *s)
{
    for (size_t k = 0; k < s->n_tasks; k++)
        if (loss_is_binary(s->tasks[k].loss)) return true;
    return false;
}

/* The column that a feature takes the hour of, or NULL. */
static const char *column_of_hour(const struct schema *s)
{
    for (size_t f = 0; f < s->n_features; f++) {
        const char *text = s->features[f].cfg->expr.text;
        const struct expr *e = s->plan->features[f].expr.expr;
        if (!text || strncmp(text, "hour(", strlen("hour(")) != 0) continue;
        if (e && expr_n_columns(e) == 1) return expr_column(e, 0);
    }
    return NULL;
}

static struct text_cfg time_of(const struct schema *s)
{
    const struct data_cfg *data = &s->settings->data;
    const struct text_cfg *clock = seen_clock(data);
    if (clock) return *clock;
    /* No time is configured, so the time is guessed to be the column from which some feature computes the hour. No
     * guess is made if data.group is also a feature, because its groups are then probably users and not requests.
     * Storing a time with every row would then not be worth its cost. */
    if (column_plain_feature(s, data->group.text) != SIZE_MAX) return (struct text_cfg){0};
    return (struct text_cfg){column_of_hour(s), data->group.at, &data->values};
}

static bool has_one_key(const struct schema *s, size_t feature)
{
    const struct feature_plan *p = &s->plan->features[feature];
    return p->from == FROM_COLUMN && p->store == STORE_SINGLE && !s->features[feature].cfg->training_only;
}

static void add_item(const struct schema *s, const char *column, struct shown_columns *c)
{
    if (c->n_items == SHOWN_MOST_ITEMS || is_user(&s->settings->data, column)) return;
    for (size_t i = 0; i < c->n_items; i++)
        if (!strcmp(c->items[i].column, column)) return;
    size_t feature = column_plain_feature(s, column);
    if (feature != SIZE_MAX && !has_one_key(s, feature)) feature = SIZE_MAX;
    c->items[c->n_items++] = (struct shown_item){column, feature};
}

static void add_items(const struct schema *s, struct shown_columns *c)
{
    const struct data_cfg *data = &s->settings->data;
    const char *named = data->train.items.given ? data->train.items.name : NULL;
    if (!named && s->settings->retrieve) named = s->settings->retrieve->item_column;
    if (named) {
        add_item(s, named, c);
        return;
    }
    for (size_t i = 0; i < data->n_counters; i++)
        if (data->counters[i].of.n == 1) add_item(s, data->counters[i].of.v[0], c);
    for (size_t f = 0; f < s->n_features; f++)
        if (has_one_key(s, f)) add_item(s, s->plan->columns[s->plan->features[f].column].name, c);
}

bool shown_columns_find(const struct schema *s, struct shown_columns *out)
{
    const struct data_cfg *data = &s->settings->data;
    if (!s->plan->has_features || !has_binary_task(s->settings)) return false;
    if (!data->group.text || is_user(data, data->group.text)) return false;
    *out = (struct shown_columns){.time = time_of(s)};
    add_items(s, out);
    return out->time.text && out->n_items;
}
