#include "data/counters/arithmetic/continued.h"

#include <string.h>

#include "common/config/config.h"
#include "common/config/same_meaning.h"
#include "data/counters/arithmetic/prior.h"
#include "data/feature/expr/expr.h"
#include "data/feature/schema_compare.h"

/* ---- the counter's own keys ---- */

static bool same(struct text_cfg a, struct text_cfg b)
{
    return schema_same_expression(a.text, b.text);
}

static bool same_expressions(const struct list_cfg *a, const struct list_cfg *b)
{
    for (size_t k = 0; k < a->n && k < b->n; k++)
        if (!schema_same_expression(a->v[k], b->v[k])) return false;
    return a->n == b->n;
}

/* Whether a list counter, such as a history, now keeps more items (`last`) than before, and may still continue from
 * its stored items. A list without times may not, nor may one that must stay aligned with other lists. */
static bool has_grown(const struct counter_cfg *now, const struct counter_cfg *then)
{
    return then->last && now->last > then->last && !counter_is_untimed(now) && !now->beside.n;
}

/* Returns the name of a setting in which counters a and b differ so that one cannot use the other's stored states,
 * even if hot_start.rename asks for it; or NULL. `smooth` and `prior` may differ, since they apply only when a value
 * is computed from a state. The exception is if only one of the two has `prior: auto`, which stores extra state. */
static const char *other_shape(const struct counter_cfg *a, const struct counter_cfg *b)
{
    if (!same_expressions(&a->of, &b->of)) return "of";
    if (a->last != b->last && !has_grown(a, b)) return "last";
    if (a->kind != b->kind) return a->mean.text || b->mean.text ? "mean" : "sum";
    if (a->gives != b->gives) return "gives";
    if (counter_is_untimed(a) != counter_is_untimed(b)) return "others";
    if (!a->once_per.text != !b->once_per.text) return "once_per";
    if (a->gap != b->gap) return "gap";
    if (a->window != b->window) return "window";
    if (a->half_life != b->half_life) return "half_life";
    if (a->delay != b->delay) return "delay";
    if (counter_learns_prior(a) != counter_learns_prior(b))
        return a->prior_from_log == b->prior_from_log ? "smooth" : "prior";
    /* The two counters must be aligned with the same other lists in a `sequence` block. Otherwise some lists of the
     * block would keep their stored items while others start empty, and the k-th items of the lists would come from
     * different rows. */
    return same_expressions(&a->beside, &b->beside) ? NULL : "the lists of its sequence";
}

static const char *other_expression(const struct counter_cfg *a, const struct counter_cfg *b)
{
    if (!same(a->time, b->time)) return "time";
    if (!same(a->where, b->where)) return "where";
    if (!same(a->once_per, b->once_per)) return "once_per";
    if (!same(a->sum, b->sum)) return "sum";
    if (!same(a->mean, b->mean)) return "mean";
    return same(a->value, b->value) ? NULL : "value";
}

/* ---- the columns that it reads ---- */

static bool same_events(const struct join_cfg *a, const struct join_cfg *b)
{
    const struct events_cfg *x = &a->events, *y = &b->events;
    if (!x->given || !y->given) return x->given == y->given;
    return x->wait == y->wait && x->early == y->early && same(x->time, y->time) &&
           same_expressions(&x->match, &y->match) && schema_same_expression(x->flag, y->flag) &&
           same(a->source.where, b->source.where);
}

static bool has_such_join(const struct data_cfg *data, const struct join_cfg *join, const char *column)
{
    for (size_t j = 0; j < data->n_joins; j++) {
        const struct join_cfg *other = &data->joins[j];
        if (same(other->key, join->key) && same(other->as_of, join->as_of) && same_events(other, join) &&
            !schema_other_items(&other->source.items, &join->source.items, column))
            return true;
    }
    return false;
}

struct comparison {
    const struct data_cfg *now, *then;
    const struct raw_columns *columns; /* the columns of the earlier run's data */
};

/* Whether a column comes from another side table now than in the earlier run. If the column has moved from a side
 * table into the main files, that counts as no change. */
static bool is_joined_differently(const struct comparison *c, size_t column)
{
    const char *name = c->columns->names[column];
    int owner = c->columns->owner[column];
    if (owner < 0 || (size_t)owner >= c->then->n_joins) return false;
    if (has_such_join(c->now, &c->then->joins[owner], name)) return false;
    for (size_t j = 0; j < c->now->n_joins; j++)
        if (!has_such_join(c->then, &c->now->joins[j], name)) return true;
    return false;
}

static const char *other_column(const struct comparison *c, const char *name)
{
    if (schema_other_items(&c->now->train.items, &c->then->train.items, name)) return "data.train.items";
    for (size_t i = 0; i < c->columns->n; i++)
        if (!strcmp(c->columns->names[i], name) && is_joined_differently(c, i)) return "data.joins";
    return NULL;
}

/* Checks whether the columns that a counter's expression reads still mean the same as in the earlier run. Returns
 * the key of a setting that has changed one of them, or NULL. It also returns NULL if the earlier run's data lacked
 * the expression's columns, as when its files supplied the counter's values ready-made. */
static const char *other_inputs(const struct comparison *c, struct text_cfg text)
{
    struct expr *e;
    struct error ignored;
    const char *key = NULL;
    if (!text.text || !c->columns->n) return NULL;
    if (expr_parse(&text, c->columns->names, c->columns->n, &e, &ignored) != ST_OK) return NULL;
    for (size_t i = 0; !key && i < expr_n_columns(e); i++) key = other_column(c, expr_column(e, i));
    expr_destroy(e);
    return key;
}

static const char *other_source(const struct comparison *c, const struct counter_cfg *cfg)
{
    const struct text_cfg texts[] = {cfg->time, cfg->where, cfg->sum, cfg->mean, cfg->value, cfg->once_per};
    const char *key = NULL;
    for (size_t k = 0; !key && k < sizeof texts / sizeof *texts; k++) key = other_inputs(c, texts[k]);
    for (size_t k = 0; !key && k < cfg->of.n; k++)
        key = other_inputs(c, (struct text_cfg){cfg->of.v[k], cfg->of.at, &c->then->values});
    return key;
}

struct counter_fate counter_fate_of(const struct settings *now, const struct counter_cfg *cfg,
                                    const struct settings *then, const struct raw_columns *columns)
{
    const struct comparison c = {&now->data, &then->data, columns};
    const struct counter_cfg *earlier = counter_named(&then->data, cfg->name);
    if (!earlier) return (struct counter_fate){0};
    const char *key = other_shape(cfg, earlier);
    if (key) return (struct counter_fate){.changed_key = key};
    key = other_expression(cfg, earlier);
    if (!key) key = other_source(&c, earlier);
    if (key && !same_meaning_is_declared(&now->hot_start, &then->hot_start, "counter/", cfg->name))
        return (struct counter_fate){.changed_key = key, .may_be_declared = true};
    return (struct counter_fate){.earlier = earlier};
}
