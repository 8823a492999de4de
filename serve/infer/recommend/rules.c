#include "serve/infer/recommend/rules.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"

enum { SHOWN = 40 };       /* characters of a name or an id in a message */
enum { GROUP_STEPS = 40 }; /* metered work of finding a value among those counted for a `max_per` limit */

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

/* ---- filters ---- */

static enum status take_filter(struct item_rules *r, const char *text, struct error *err)
{
    r->filter = NULL;
    if (!text || !*text) return ST_OK;
    if (strlen(text) > MTPS_MAX_FILTER) {
        error_set(err, ST_USAGE, "filter: the expression is longer than %d bytes", MTPS_MAX_FILTER);
        return error_hint(err, ST_USAGE, "send long lists of ids as `exclude`");
    }
    for (r->filter = r->kept; r->filter < r->kept + RULES_KEPT_FILTERS; r->filter++)
        if (r->filter->text && !strcmp(r->filter->text, text)) return ST_OK;
    r->filter = &r->kept[r->next_kept++ % RULES_KEPT_FILTERS];
    item_filter_close(r->filter);
    return item_filter_open(r->filter, r->items, "filter", text, err);
}

/* Whether an item passes a filter. None does after a failure. */
static bool passes(struct item_rules *r, struct item_filter *f, uint32_t item)
{
    char shown[4 * SHOWN + 8];
    bool result = false;
    if (r->status != ST_OK) return false;
    r->status = item_filter_test(f, r->parser, item, &result, &r->err);
    if (r->status == ST_OK) return result;
    raw_text_print(items_id(r->items, item), SHOWN, shown, sizeof shown);
    error_wrap(&r->err, r->status, "%s: item %s", f->member, shown);
    return false;
}

static bool passes_filter(struct item_rules *r, uint32_t item)
{
    if (!r->filter || has_bit(r->passed, item)) return true;
    if (!passes(r, r->filter, item)) return false;
    set_bit(r->passed, item);
    return true;
}

/* ---- new items ---- */

enum status rules_define_new(struct item_rules *r, const char *new_if, struct error *err)
{
    static const char member[] = "explore: new_if";
    r->has_new_if = new_if && *new_if;
    if (!r->has_new_if) return ST_OK;
    if (strlen(new_if) > MTPS_MAX_FILTER)
        return error_set(err, ST_USAGE, "%s: the expression is longer than %d bytes", member, MTPS_MAX_FILTER);
    if (r->new_if.text && !strcmp(r->new_if.text, new_if)) return ST_OK;
    item_filter_close(&r->new_if);
    return item_filter_open(&r->new_if, r->items, member, new_if, err);
}

bool rules_is_new(struct item_rules *r, uint32_t item)
{
    if (r->has_new_if) return passes(r, &r->new_if, item);
    return items_count(r->items, item) < MTPS_FEW_POSITIVES;
}

/* ---- limits ---- */

static enum status take_limit(struct item_rules *r, const struct mtps_limit *limit, struct error *err)
{
    const struct loaded_catalogue *c = &r->items->model->catalogue;
    struct group_limit *l = &r->limits[r->n_limits++];
    char shown[4 * SHOWN + 8];
    if (!limit->column) return error_set(err, ST_USAGE, "max_per: a column is NULL");
    raw_text_print(raw_text_of(limit->column), SHOWN, shown, sizeof shown);
    l->column = loaded_catalogue_find(c, limit->column);
    l->most = limit->most;
    l->has_full_group = false;
    text_set_clear(&l->groups);
    if (!l->most) return error_set(err, ST_USAGE, "max_per: %s: expected at least 1", shown);
    if (l->column != SIZE_MAX) return ST_OK;
    error_set(err, ST_USAGE, "max_per: %s: the items have no such column", shown);
    return item_filter_hint_columns(c, err);
}

/* Returns an item's value in the column of a `max_per` limit. Values are compared as ids, so 7 and 7.0 are one. */
static struct text group_of(const struct item_rules *r, const struct group_limit *l, uint32_t item,
                            char digits[VALUES_ID])
{
    struct text t = items_value(r->items, item, l->column);
    return t.s ? side_key(&r->items->model->settings->data.values, t, digits) : t;
}

bool rules_have_room(struct item_rules *r, uint32_t item)
{
    char digits[VALUES_ID];
    for (const struct group_limit *l = r->limits; l < r->limits + r->n_limits; l++) {
        if (!l->has_full_group) continue;
        struct text t = group_of(r, l, item, digits);
        uint32_t group = t.s ? text_set_find(&l->groups, t) : SET_NONE;
        if (r->status == ST_OK)
            r->status = meter_add(&r->parser->meter, METER_SEARCH, ITEM_CELL_STEPS + GROUP_STEPS + t.n, &r->err);
        if (group != SET_NONE && l->counts[group] >= l->most) return false;
    }
    return true;
}

uint64_t rules_group_bits(struct item_rules *r, uint32_t item)
{
    char digits[VALUES_ID];
    uint64_t bits = 0;
    for (size_t i = 0; i < r->n_limits && !meter_is_over(&r->parser->meter); i++) {
        struct text t = group_of(r, &r->limits[i], item, digits);
        meter_note(&r->parser->meter, METER_SEARCH, ITEM_CELL_STEPS + t.n);
        if (t.s) bits |= UINT64_C(1) << hash_bytes(t.s, t.n, i) % 64;
    }
    return bits;
}

enum status rules_count(struct item_rules *r, uint32_t item, struct error *err)
{
    char digits[VALUES_ID];
    for (struct group_limit *l = r->limits; l < r->limits + r->n_limits; l++) {
        struct text t = group_of(r, l, item, digits);
        size_t n = l->groups.n;
        if (!t.s) continue;
        TRY(meter_add(&r->parser->meter, METER_SEARCH, ITEM_CELL_STEPS + 2 * t.n, err));
        TRY(ARRAY_NEED(l->counts, l->max_counts, n + 1, "limits", err));
        l->counts[n] = 0;
        uint32_t group = text_set_add(&l->groups, t);
        if (group == SET_NONE) return mem_error(err, "limits", t.n);
        l->has_full_group |= ++l->counts[group] >= l->most;
    }
    return ST_OK;
}

/* ---- the whole ---- */

enum status rules_begin(struct item_rules *r, const struct item_index *items, struct row_parser *parser,
                        const struct mtps_query *query, struct error *err)
{
    size_t bytes = 2 * words_for(items) * sizeof *r->dropped;
    r->items = items;
    r->parser = parser;
    r->status = ST_OK;
    r->n_limits = 0;
    if (!r->dropped) r->dropped = mem_alloc(bytes);
    if (!r->dropped) return mem_error(err, "dropped items", bytes);
    memset(r->dropped, 0, bytes);
    r->passed = r->dropped + words_for(items);
    if (query->n_limits > MTPS_MAX_LIMITS)
        return error_set(err, ST_USAGE, "max_per: a request can limit at most %d columns", MTPS_MAX_LIMITS);
    for (size_t i = 0; i < query->n_limits; i++) TRY(take_limit(r, &query->limits[i], err));
    return take_filter(r, query->filter, err);
}

void rules_drop(struct item_rules *r, uint32_t item)
{
    if (item != SET_NONE) set_bit(r->dropped, item);
}

static bool was_shown(struct item_rules *r, uint32_t item)
{
    if (!r->pages.n_earlier) return false;
    meter_note(&r->parser->meter, METER_SEARCH, GROUP_STEPS);
    return pages_have(&r->pages, r->items->keys.keys[item]);
}

bool rules_allow(struct item_rules *r, uint32_t item)
{
    if (r->status != ST_OK || has_bit(r->dropped, item)) return false;
    if (!r->pages.n_earlier && !r->filter && !r->n_limits) return true;
    if (!was_shown(r, item) && passes_filter(r, item) && rules_have_room(r, item)) return true;
    set_bit(r->dropped, item);
    return false;
}

void rules_prefetch(const struct item_rules *r, struct items_ahead next)
{
    if (has_bit(r->dropped, next.near) && has_bit(r->dropped, next.middle)) return;
    if (r->filter) item_filter_prefetch(r->filter, next);
    for (const struct group_limit *l = r->limits; l < r->limits + r->n_limits; l++)
        if (l->has_full_group) items_prefetch(r->items, next, l->column);
}

/* Tells the catalogue scan whether an item is allowed. Until the scan has found enough items it asks about each one
 * in turn, so after two consecutive items the following ones are prefetched. */
bool rules_allow_in_scan(void *rules, uint32_t item)
{
    struct item_rules *r = rules;
    if (item == r->last_scanned + 1 && r->items->n - item > (size_t)3 * ITEMS_AHEAD)
        rules_prefetch(r, (struct items_ahead){item + ITEMS_AHEAD, item + 2 * ITEMS_AHEAD, item + 3 * ITEMS_AHEAD});
    r->last_scanned = item;
    return rules_allow(r, item);
}

void rules_close(struct item_rules *r)
{
    for (size_t i = 0; i < RULES_KEPT_FILTERS; i++) item_filter_close(&r->kept[i]);
    item_filter_close(&r->new_if);
    for (size_t i = 0; i < MTPS_MAX_LIMITS; i++) {
        text_set_close(&r->limits[i].groups);
        mem_free(r->limits[i].counts);
    }
    pages_close(&r->pages);
    mem_free(r->dropped);
}
