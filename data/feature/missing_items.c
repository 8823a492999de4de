#include "data/feature/missing_items.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/text/raw_text.h"
#include "common/config/item_rule.h"
#include "common/config/presets/presets.h"
#include "data/feature/item_weights.h"
#include "data/feature/schema_compare.h"
#include "data/feature/values/values.h"

#define WHAT "the missing items of lists"

/* ---- the ids that `missing` names ---- */

/* The items that a feature's `missing` names. The ids are canonical, because a typed list has no spelling. */
struct named_items {
    const struct values_cfg *values;
    const char *weight_split; /* NULL if the items have no weights */
    struct text *ids;
    size_t n;
    bool has_followers;
    /* The first bytes of all spellings of the missing ids, which rule out most items. */
    bool may_begin[256];
};

/* Marks the bytes with which any spelling of a missing id may begin, for a quick test that rules out most items. The
 * number 5 may also be written 0.5e1, 1 as True, and 0 as -0.0. A timestamp may begin with any digit, since another
 * time zone may change its year. */
static void note_first_bytes(struct named_items *named, struct text id)
{
    const bool is_timestamp = id.n >= strlen("2026-01-05") && id.s[4] == '-';
    named->may_begin[(unsigned char)id.s[0]] = true;
    for (const char *c = is_timestamp ? "0123456789" : "0-tTfF"; *c; c++) named->may_begin[(unsigned char)*c] = true;
}

/* Collects the items that the feature's `missing` names, or gives NULL if it names nothing beyond what every list
 * skips. Failed allocations show in the arena. */
static struct named_items *find_named(struct schema *s, size_t feature)
{
    const struct feature_cfg *c = s->features[feature].cfg;
    const struct values_cfg *values = &s->settings->data.values;
    struct named_items *named;
    if (!s->features[feature].multi || !item_rule_matters(c)) return NULL;
    if (!ARENA_ARRAY(s->arena, named, 1)) return NULL;
    *named = (struct named_items){.values = values, .weight_split = c->weight_split};
    if (!ARENA_ARRAY(s->arena, named->ids, c->missing.n)) return NULL;
    for (size_t i = 0; i < c->missing.n; i++) {
        char room[VALUES_ID];
        struct text t = raw_text_of(c->missing.v[i]);
        if (values_normalized(values)) t = values_trim(t);
        if (!t.n || (values_normalized(values) && values_missing(t))) continue;
        t = values_id_by(values, t, room);
        note_first_bytes(named, t);
        named->ids[named->n++] = (struct text){arena_strndup(s->arena, t.s, t.n), t.n};
    }
    return named->n ? named : NULL;
}

/* Whether t is one of the ids that `missing` names. Padding is short and frequent, so a call of memcmp() would cost
 * more than this loop. */
ALWAYS_INLINE bool is_listed(const struct named_items *named, struct text t)
{
    for (const struct text *id = named->ids; id < named->ids + named->n; id++) {
        if (id->n != t.n) continue;
        size_t i = 0;
        while (i < t.n && id->s[i] == t.s[i]) i++;
        if (i == t.n) return true;
    }
    return false;
}

static bool is_listed_as_id(const struct named_items *named, struct list_item item)
{
    char room[VALUES_ID];
    struct text id = named->weight_split && !item.weight ? item_weight_id(named->weight_split, item.text) : item.text;
    if (named->weight_split && values_normalized(named->values)) id = values_trim(id);
    return is_listed(named, values_id_by(named->values, id, room));
}

/* Whether an item is one of the missing ones, in any spelling. No item is empty, and one of a single byte has no
 * other spelling. */
ALWAYS_INLINE bool is_named(const struct named_items *named, struct list_item item)
{
    if (!named->may_begin[(unsigned char)item.text.s[0]]) return false;
    return is_listed(named, item.text) || (item.text.n > 1 && is_listed_as_id(named, item));
}

/* ---- lists side by side ---- */

/* Finds which list features must stay aligned. Those that the model's blocks read side by side form a *group*. */
struct grouping {
    const struct schema *schema;
    /* The n_lists list features that the model's blocks read as sequences, in the order in which the blocks name
     * them. */
    size_t *order, n_lists;
    /* For each feature, the list feature that names its group of aligned lists, or SIZE_MAX if it is not in `order`. */
    size_t *group;
    /* For each block of the model, the first list feature that it reads; SIZE_MAX unless the block reads lists as a
     * sequence. */
    size_t *first;
};

static void join_list(struct grouping *g, size_t block, size_t list)
{
    if (list == SIZE_MAX) return;
    if (g->group[list] == SIZE_MAX) g->group[list] = g->order[g->n_lists++] = list;
    if (g->first[block] == SIZE_MAX) g->first[block] = list;
    const size_t from = g->group[list], to = g->group[g->first[block]];
    for (size_t i = 0; i < g->n_lists; i++)
        if (g->group[g->order[i]] == from) g->group[g->order[i]] = to;
}

/* Whether the feature is a list that no counter makes. Counters align their lists themselves
 * (common/config/check/check_sequences.c). */
static bool is_list_of_log(const struct schema *s, size_t feature)
{
    const struct feature_plan *p = &s->plan->features[feature];
    return s->features[feature].multi && !(p->from == FROM_COLUMN && schema_column_is_list(s, p->column));
}

/* Puts the list features and earlier sequence blocks that one entry of the block's `of` names into one group of
 * aligned lists. */
static void join_inputs(struct grouping *g, size_t block, const char **entry)
{
    const struct schema *s = g->schema;
    const struct block_cfg *blocks = s->settings->model.blocks;
    const struct list_cfg names = {.v = entry, .n = 1}, *except = &blocks[block].except;
    for (size_t m = 0; m < s->plan->n_multi; m++) {
        const size_t f = s->plan->multi[m];
        const char *name = s->features[f].name;
        if (is_list_of_log(s, f) && settings_names_fit(&names, name) && !settings_names_fit(except, name))
            join_list(g, block, f);
    }
    for (size_t k = 0; k < block; k++)
        if (settings_names_fit(&names, blocks[k].name) && !settings_names_fit(except, blocks[k].name))
            join_list(g, block, g->first[k]);
}

/* Groups the lists that one block reads. A block without `of` reads the one before it, and the first block reads all
 * features. */
static void join_block(struct grouping *g, size_t block)
{
    const struct block_cfg *b = &g->schema->settings->model.blocks[block];
    const char *kind = b->kind.key ? b->kind.key : "", *all = "*";
    g->first[block] = SIZE_MAX;
    if (strcmp(kind, "sequence") != 0 && strcmp(kind, "self_attention") != 0) return;
    for (size_t i = 0; i < b->of.n; i++) join_inputs(g, block, &b->of.v[i]);
    if (!b->of.n && block) join_list(g, block, g->first[block - 1]);
    if (!b->of.n && !block) join_inputs(g, block, &all);
}

/* Sets the `leader` of each list feature that a block reads beside others, and that must stay aligned with them. */
static enum status find_leaders(struct schema *s, struct error *err)
{
    const struct settings *settings = s->settings;
    struct grouping g = {.schema = s};
    if (!preset_reads_blocks(&settings->model, settings->tasks, settings->n_tasks)) return ST_OK;
    ARENA_ARRAY(s->arena, g.order, s->n_features);
    ARENA_ARRAY(s->arena, g.group, s->n_features);
    ARENA_ARRAY(s->arena, g.first, settings->model.n_blocks + 1);
    TRY(arena_status(s->arena, WHAT, err));
    for (size_t f = 0; f < s->n_features; f++) g.group[f] = SIZE_MAX;
    for (size_t b = 0; b < settings->model.n_blocks; b++) join_block(&g, b);
    for (const size_t *f = g.order; f < g.order + g.n_lists; f++)
        for (const size_t *other = g.order; other < g.order + g.n_lists; other++) {
            if (g.group[*other] != g.group[*f] || s->features[*other].cfg->bucketize) continue;
            s->plan->features[*f].leader = *other;
            break;
        }
    return ST_OK;
}

/* ---- the plan ---- */

/* Returns a warning that names the lists whose missing items, such as padding, are read as ids because of
 * `keep_missing_items`; or NULL. Call it before their member `skipped` is cleared. */
static const char *describe_kept_items(struct schema *s)
{
    const struct feature_plan *plans = s->plan->features;
    const char *names = NULL;
    size_t n = 0;
    enum { MOST_SHOWN = 5 };
    for (size_t f = 0; f < s->n_features; f++) {
        const bool would_skip = plans[f].skipped && plans[plans[f].leader].skipped;
        if (!would_skip || !s->features[f].cfg->keeps_missing_items || n++ >= MOST_SHOWN) continue;
        names = arena_printf(s->arena, "%s%s%s", names ? names : "", names ? ", " : "", s->features[f].name);
    }
    if (names)
        return arena_printf(s->arena,
                            "feature %s%s: the items that `missing` names are read as ids, "
                            "because the model has keep_missing_items; "
                            "to skip them, train a new model without that key",
                            names, n > MOST_SHOWN ? " and others" : "");
    for (size_t f = 0; !s->plan->labels_optional && f < s->n_features; f++)
        if (plans[f].skipped && !plans[plans[f].leader].skipped)
            return arena_printf(s->arena,
                                "feature %s: the items that `missing` names keep their positions, "
                                "because the list stands beside %s in a sequence; "
                                "to skip padding in both lists, name it in the `missing` of %s",
                                s->features[f].name, s->features[plans[f].leader].name,
                                s->features[plans[f].leader].name);
    return NULL;
}

enum status missing_items_plan(struct schema *s, struct error *err)
{
    struct feature_plan *plans = s->plan->features;
    struct named_items **named;
    bool names_any = false;
    if (!ARENA_ARRAY(s->arena, named, s->n_features)) return arena_status(s->arena, WHAT, err);
    for (size_t f = 0; f < s->n_features; f++) {
        plans[f].leader = f;
        plans[f].skipped = named[f] = find_named(s, f);
        names_any |= plans[f].skipped != NULL;
    }
    TRY(arena_status(s->arena, WHAT, err));
    if (!names_any) return ST_OK;
    TRY(find_leaders(s, err));
    s->plan->lists_warning = describe_kept_items(s);
    for (size_t f = 0; f < s->n_features; f++)
        if (s->features[f].cfg->keeps_missing_items) plans[f].skipped = NULL;
    for (size_t f = 0; f < s->n_features; f++) {
        if (plans[f].leader == f) continue;
        plans[f].follows = plans[plans[f].leader].skipped != NULL;
        if (plans[f].follows)
            named[plans[f].leader]->has_followers = true;
        else
            plans[f].skipped = NULL;
    }
    return arena_status(s->arena, WHAT, err);
}

/* ---- comparing two models ---- */

static bool names_all_of(const struct named_items *named, const struct named_items *other)
{
    for (size_t i = 0; other && i < other->n; i++)
        if (!named || !is_listed(named, other->ids[i])) return false;
    return true;
}

bool missing_items_are_alike(const struct schema *a, size_t a_feature, const struct schema *b, size_t b_feature)
{
    const struct feature_plan *p = &a->plan->features[a_feature], *q = &b->plan->features[b_feature];
    if (p->follows != q->follows || !names_all_of(p->skipped, q->skipped) || !names_all_of(q->skipped, p->skipped))
        return false;
    return !p->follows ||
           (!schema_other_source(a, p->leader, b, q->leader) && missing_items_are_alike(a, p->leader, b, q->leader));
}

/* ---- rows ---- */

void list_gaps_close(struct list_gaps *gaps)
{
    mem_free(gaps->is_skipped);
    buffer_close(&gaps->cell);
}

bool missing_items_leads(const struct feature_plan *p)
{
    return p->skipped->has_followers;
}

/* Returns the raw cell from which a list feature splits its items. It is empty unless the feature reads a single
 * text straight from a column. */
static struct text cell_of(const struct schema *s, size_t feature, const struct raw_field *fields)
{
    const struct feature_plan *p = &s->plan->features[feature];
    const bool is_text = p->from == FROM_COLUMN && fields[p->column].n == 1 && !fields[p->column].typed;
    return is_text ? fields[p->column].v[0] : (struct text){0};
}

bool missing_items_has_gaps(const struct schema *s, size_t leader, const struct raw_field *fields,
                            const struct list_gaps *gaps)
{
    const struct text cell = cell_of(s, leader, fields);
    return cell.n && gaps->leader == leader && raw_text_equal(cell, (struct text){gaps->cell.text, gaps->cell.n});
}

/* Treats an empty list as one missing item. A cell that holds only a missing item, such as 0, is parsed as an empty
 * list. The lists aligned with it still have one item in that row, which they must skip. */
enum status missing_items_find_gaps(const struct schema *s, size_t leader, const struct raw_field *fields,
                                    const struct list_item *items, size_t n, struct list_gaps *out, struct error *err)
{
    const struct named_items *named = s->plan->features[leader].skipped;
    const struct text cell = cell_of(s, leader, fields);
    buffer_clear(&out->cell);
    TRY(ARRAY_NEED(out->is_skipped, out->capacity, n + 1, WHAT, err));
    /* Copies the list's raw text, by which the aligned lists can tell that `out` describes the current row. If the
     * copy fails for lack of memory, they just compute the skipped positions again. */
    if (cell.n) buffer_add(&out->cell, cell.s, cell.n);
    out->leader = leader;
    out->is_skipped[0] = true;
    out->n = n ? n : 1;
    out->n_kept = 0;
    for (size_t i = 0; i < n; i++) {
        out->is_skipped[i] = is_named(named, items[i]);
        out->n_kept += !out->is_skipped[i];
    }
    return ST_OK;
}

static size_t follow(const struct schema *s, size_t feature, const struct list_gaps *gaps, struct list_item *items,
                     size_t n)
{
    const struct named_items *named = s->plan->features[feature].skipped;
    const struct list_item filler = {raw_text_of(item_rule_filler(s->features[feature].cfg->key)), NULL};
    size_t n_kept = 0;
    for (size_t i = 0; i < gaps->n; i++) {
        if (gaps->is_skipped[i]) continue;
        const bool is_missing = i >= n || (named && is_named(named, items[i]));
        items[n_kept++] = is_missing ? filler : items[i];
    }
    return n_kept;
}

/* Removes the items that the feature's own `missing` names. It stops once `max_len` items are kept, except in a
 * weighted list: items with the weight 0 are removed later, so more may be needed. */
static size_t skip_own(const struct named_items *named, const struct feature_cfg *c, struct list_item *items, size_t n)
{
    const size_t most = c->max_len && c->max_len < n && !named->weight_split ? c->max_len : n;
    size_t n_kept = 0;
    if (c->keep == KEEP_FIRST || most == n) {
        for (size_t i = 0; i < n && n_kept < most; i++)
            if (!is_named(named, items[i])) items[n_kept++] = items[i];
        return n_kept;
    }
    for (size_t i = n; n_kept < most && i--;)
        if (!is_named(named, items[i])) items[n - ++n_kept] = items[i];
    memmove(items, items + n - n_kept, n_kept * sizeof *items);
    return n_kept;
}

size_t missing_items_skip(const struct schema *s, size_t feature, const struct list_gaps *gaps, struct list_item *items,
                          size_t n)
{
    const struct feature_plan *p = &s->plan->features[feature];
    /* An empty list counts as one position, because a cell that has just one missing item is read as empty. */
    const size_t n_positions = !n && p->skipped ? 1 : n;
    if (p->follows && n_positions == gaps->n) return follow(s, feature, gaps, items, n);
    return p->skipped ? skip_own(p->skipped, s->features[feature].cfg, items, n) : n;
}
