#include "serve/infer/recommend/rules.h"

#include <stdio.h>
#include <string.h>

#include "common/base/containers/array.h"

enum { SHOWN = 40 }; /* characters of a name or an id in a message */

static size_t words_for(const struct item_index *items)
{
    return items->n / 64 + 1;
}

static bool has_bit(const uint64_t *bits, uint32_t i)
{
    return bits[i / 64] >> i % 64 & 1;
}

static void set_bit(uint64_t *bits, uint32_t i)
{
    bits[i / 64] |= UINT64_C(1) << i % 64;
}

static enum status hint_columns(const struct loaded_catalogue *c, struct error *err)
{
    char all[256] = "";
    for (size_t i = 0, n = 0; i < c->n_columns; i++, n = strlen(all))
        snprintf(all + n, sizeof all - n, "%s%s", i ? ", " : "", c->names[i]);
    return error_hint(
        err, ST_USAGE,
        "the items have the columns %s; retrieve.columns adds columns of the log", all);
}

/* ---- filters ---- */

static void close_filter(struct item_filter *f)
{
    expr_destroy(f->expr);
    arena_close(&f->arena);
    *f = (struct item_filter){0};
}

static enum status open_filter(struct item_filter *f, const struct item_index *items,
                               const char *text, struct error *err)
{
    const struct loaded_catalogue *c = &items->model->catalogue;
    char *own = arena_strdup(&f->arena, text);
    TRY(arena_status(&f->arena, "filter", err));
    const struct text_cfg cfg = {
        own, {"filter", 0, 0}, &items->model->settings->data.values};
    enum status st = expr_parse(&cfg, c->names, c->n_columns, &f->expr, err);
    if (st != ST_OK) return st == ST_USAGE && !*err->hint ? hint_columns(c, err) : st;
    size_t n = expr_n_columns(f->expr);
    ARENA_ARRAY(&f->arena, f->columns, n);
    ARENA_ARRAY(&f->arena, f->values, n);
    ARENA_ARRAY(&f->arena, f->is_known, words_for(items));
    ARENA_ARRAY(&f->arena, f->passes, words_for(items));
    TRY(arena_status(&f->arena, "filter", err));
    for (size_t i = 0; i < n; i++)
        f->columns[i] = loaded_catalogue_find(c, expr_column(f->expr, i));
    f->text = own;
    return ST_OK;
}

static enum status take_filter(struct item_rules *r, const char *text, struct error *err)
{
    r->filter = NULL;
    if (!text || !*text) return ST_OK;
    if (strlen(text) > MTPS_MAX_FILTER) {
        error_set(err, ST_USAGE, "filter: the expression is longer than %d bytes",
                  MTPS_MAX_FILTER);
        return error_hint(err, ST_USAGE, "send long lists of ids as `exclude`");
    }
    for (r->filter = r->kept; r->filter < r->kept + RULES_KEPT_FILTERS; r->filter++)
        if (r->filter->text && !strcmp(r->filter->text, text)) return ST_OK;
    r->filter = &r->kept[r->next_kept++ % RULES_KEPT_FILTERS];
    close_filter(r->filter);
    if (!r->scratch) TRY(expr_scratch_create(&r->scratch, err));
    return open_filter(r->filter, r->items, text, err);
}

static enum status evaluate(struct item_rules *r, uint32_t item, bool *passes)
{
    struct item_filter *f = r->filter;
    struct value v;
    for (size_t i = 0, n = expr_n_columns(f->expr); i < n; i++)
        f->values[i] = items_value(r->items, item, f->columns[i]);
    TRY(expr_eval(f->expr, f->values, r->scratch, &v, &r->err));
    return values_condition(&r->items->model->settings->data.values, &v, passes, &r->err);
}

static bool passes_filter(struct item_rules *r, uint32_t item)
{
    char shown[4 * SHOWN + 8];
    bool passes = false;
    if (has_bit(r->filter->is_known, item)) return has_bit(r->filter->passes, item);
    r->status = evaluate(r, item, &passes);
    if (r->status == ST_OK) {
        set_bit(r->filter->is_known, item);
        if (passes) set_bit(r->filter->passes, item);
        return passes;
    }
    raw_text_print(items_id(r->items, item), SHOWN, shown, sizeof shown);
    error_wrap(&r->err, r->status, "filter: item %s", shown);
    return false;
}

/* ---- limits ---- */

static enum status take_limit(struct item_rules *r, const struct mtps_limit *limit,
                              struct error *err)
{
    const struct loaded_catalogue *c = &r->items->model->catalogue;
    struct group_limit *l = &r->limits[r->n_limits++];
    char shown[4 * SHOWN + 8];
    if (!limit->column) return error_set(err, ST_USAGE, "max_per: a column is NULL");
    raw_text_print(raw_text_of(limit->column), SHOWN, shown, sizeof shown);
    l->column = loaded_catalogue_find(c, limit->column);
    l->most = limit->most;
    text_set_clear(&l->groups);
    if (!l->most)
        return error_set(err, ST_USAGE, "max_per: %s: expected at least 1", shown);
    if (l->column != SIZE_MAX) return ST_OK;
    error_set(err, ST_USAGE, "max_per: %s: the items have no such column", shown);
    return hint_columns(c, err);
}

/* Groups are compared as ids, so 7 and 7.0 are one. */
static struct text group_of(const struct item_rules *r, const struct group_limit *l,
                            uint32_t item, char digits[VALUES_ID])
{
    struct text t = items_value(r->items, item, l->column);
    return t.s ? side_key(&r->items->model->settings->data.values, t, digits) : t;
}

bool rules_have_room(const struct item_rules *r, uint32_t item)
{
    char digits[VALUES_ID];
    for (const struct group_limit *l = r->limits; l < r->limits + r->n_limits; l++) {
        struct text t = l->groups.n ? group_of(r, l, item, digits) : (struct text){0};
        uint32_t group = t.s ? text_set_find(&l->groups, t) : SET_NONE;
        if (group != SET_NONE && l->counts[group] >= l->most) return false;
    }
    return true;
}

enum status rules_count(struct item_rules *r, uint32_t item, struct error *err)
{
    char digits[VALUES_ID];
    for (struct group_limit *l = r->limits; l < r->limits + r->n_limits; l++) {
        struct text t = group_of(r, l, item, digits);
        size_t n = l->groups.n;
        if (!t.s) continue;
        TRY(ARRAY_NEED(l->counts, l->max_counts, n + 1, "limits", err));
        l->counts[n] = 0;
        uint32_t group = text_set_add(&l->groups, t);
        if (group == SET_NONE) return mem_error(err, "limits", t.n);
        l->counts[group]++;
    }
    return ST_OK;
}

/* ---- the whole ---- */

enum status rules_begin(struct item_rules *r, const struct item_index *items,
                        const struct mtps_query *query, struct error *err)
{
    size_t bytes = words_for(items) * sizeof *r->dropped;
    r->items = items;
    r->status = ST_OK;
    r->n_limits = 0;
    if (!r->dropped) r->dropped = mem_alloc(bytes);
    if (!r->dropped) return mem_error(err, "dropped items", bytes);
    memset(r->dropped, 0, bytes);
    if (query->n_limits > MTPS_MAX_LIMITS)
        return error_set(err, ST_USAGE, "max_per: a request can limit at most %d columns",
                         MTPS_MAX_LIMITS);
    for (size_t i = 0; i < query->n_limits; i++)
        TRY(take_limit(r, &query->limits[i], err));
    return take_filter(r, query->filter, err);
}

void rules_drop(struct item_rules *r, uint32_t item)
{
    if (item != SET_NONE) set_bit(r->dropped, item);
}

bool rules_allow(void *rules, uint32_t item)
{
    struct item_rules *r = rules;
    if (r->status != ST_OK || has_bit(r->dropped, item)) return false;
    return (!r->filter || passes_filter(r, item)) && rules_have_room(r, item);
}

void rules_close(struct item_rules *r)
{
    for (size_t i = 0; i < RULES_KEPT_FILTERS; i++) close_filter(&r->kept[i]);
    for (size_t i = 0; i < MTPS_MAX_LIMITS; i++) {
        text_set_close(&r->limits[i].groups);
        mem_free(r->limits[i].counts);
    }
    expr_scratch_destroy(r->scratch);
    mem_free(r->dropped);
}
