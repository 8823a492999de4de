/* Collects the columns that describe an item: its id first, and then the columns of each side table whose key
 * consists of columns already found. */
#include "data/feature/item_columns.h"

#include <assert.h>
#include <string.h>

#include "common/base/text/nearest.h"
#include "common/config/config.h"
#include "common/config/rules/rules.h"

size_t item_feature(const struct schema *s)
{
    size_t f = 0;
    while (strcmp(s->features[f].name, s->settings->retrieve->item.text) != 0) {
        f++;
        assert(f < s->n_features); /* the configuration has been checked */
    }
    return f;
}

static size_t find(const char *const *names, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (!strcmp(names[i], name)) return i;
    return SIZE_MAX;
}

static bool is_lasting_table(const struct join_cfg *join)
{
    return !join->events.given && !join->as_of.text;
}

static bool changes_with_time(const struct schema *s, int owner)
{
    return owner == COLUMN_OF_COUNTER || (owner >= 0 && !is_lasting_table(&s->settings->data.joins[owner]));
}

/* Adds a column, which must be one of the data's. */
static void add(struct item_columns *c, const struct schema *s, const char *name)
{
    size_t i = find(s->plan->known, s->plan->n_known, name);
    int owner = i == SIZE_MAX ? -1 : s->plan->known_owner[i]; /* data in a sparse text format may have any column */
    if (find(c->names, c->n, name) != SIZE_MAX || changes_with_time(s, owner)) return;
    c->names[c->n] = name;
    c->owner[c->n++] = owner;
}

typedef void column_visitor(void *arg, const struct schema *s, const char *column);

static void visit_inputs(const struct schema *s, size_t feature, column_visitor *visit, void *arg)
{
    const struct feature_plan *p = &s->plan->features[feature];
    if (p->from == FROM_COLUMN) visit(arg, s, s->plan->columns[p->column].name);
    if (p->from == FROM_EXPR)
        for (size_t i = 0; i < p->expr.n; i++) visit(arg, s, s->plan->columns[p->expr.inputs[i]].name);
    if (p->follows) visit_inputs(s, p->leader, visit, arg);
    if (p->from != FROM_CROSS) return;
    for (size_t i = 0; i < 2; i++) visit_inputs(s, p->cross[i], visit, arg);
}

static void add_input(void *columns, const struct schema *s, const char *column)
{
    add(columns, s, column);
}

static enum status add_declared(struct item_columns *c, const struct schema *s, struct error *err)
{
    const struct list_cfg *declared = &s->settings->retrieve->columns;
    const struct schema_plan *p = s->plan;
    for (size_t k = 0; k < declared->n; k++) {
        size_t i = find(p->known, p->n_known, declared->v[k]);
        if (i != SIZE_MAX && !changes_with_time(s, p->known_owner[i])) {
            add(c, s, p->known[i]);
            continue;
        }
        config_fail(err, declared->at, "retrieve.columns: \"%s\" %s", declared->v[k],
                    i == SIZE_MAX ? "is not a column of the data"
                                  : "comes from a counter, an event log or a dated side "
                                    "table, so an item has no single value of it");
        const char *near = nearest_word(declared->v[k], p->known, p->n_known);
        if (i == SIZE_MAX && near) return error_hint(err, ST_USAGE, "did you mean \"%s\"?", near);
        return ST_USAGE;
    }
    return ST_OK;
}

bool item_columns_join(const struct item_columns *c, const struct join_cfg *join)
{
    for (size_t k = 0; k < join->keys.n; k++)
        if (find(c->names, c->n, join->keys.v[k]) == SIZE_MAX) return false;
    return is_lasting_table(join);
}

/* Adds to the item's columns those of the side table `join` that are needed: the ones that the schema reads, and the
 * ones that later joins use as their keys. */
static void add_joined(struct item_columns *c, const struct schema *s, size_t join)
{
    const struct data_cfg *data = &s->settings->data;
    const struct schema_plan *p = s->plan;
    for (size_t i = 0; i < p->n_columns; i++)
        if (p->columns[i].owner == (int)join) add(c, s, p->columns[i].name);
    for (size_t j = join + 1; j < data->n_joins; j++)
        for (size_t k = 0; k < data->joins[j].keys.n; k++) {
            size_t i = find(p->known, p->n_known, data->joins[j].keys.v[k]);
            if (i != SIZE_MAX && p->known_owner[i] == (int)join) add(c, s, p->known[i]);
        }
}

static enum status find_table(struct item_columns *c, const struct settings *s, struct error *err)
{
    for (c->table = 0; c->table < s->data.n_joins; c->table++) {
        const struct join_cfg *join = &s->data.joins[c->table];
        bool lists_items = is_lasting_table(join) && !join->source.items.given;
        if (lists_items && !strcmp(join->key.text, c->names[0])) return ST_OK;
    }
    const struct rule_facts facts = {.has = {[TRAIT_TABLE_CATALOGUE] = true}, .at = s->retrieve->at};
    return rules_check(RULES_COMPILING, NULL, &facts, err);
}

enum status item_columns_find(const struct schema *s, struct item_columns *out, struct error *err)
{
    const struct retrieve_cfg *r = s->settings->retrieve;
    size_t most = s->plan->n_known + s->plan->n_columns;
    *out = (struct item_columns){.feature = item_feature(s), .table = SIZE_MAX};
    ARENA_ARRAY(&out->arena, out->names, most);
    ARENA_ARRAY(&out->arena, out->owner, most);
    TRY(arena_status(&out->arena, "the item's columns", err));
    visit_inputs(s, out->feature, add_input, out);
    if (!out->n)
        return config_fail(err, r->item.at,
                           "retrieve.item: the column of %s must come from the log or "
                           "from a side table without `as_of`",
                           r->item.text);
    for (size_t f = 0; f < s->n_features; f++)
        if (settings_names_fit(&r->side[SIDE_ITEM].of, s->features[f].name) ||
            settings_names_fit(&r->popularity.of, s->features[f].name))
            visit_inputs(s, f, add_input, out);
    TRY(add_declared(out, s, err));
    for (size_t j = 0; j < s->settings->data.n_joins; j++)
        if (item_columns_join(out, &s->settings->data.joins[j])) add_joined(out, s, j);
    out->keeps_logged = r->catalogue == CATALOGUE_BOTH;
    return r->catalogue != CATALOGUE_LOG ? find_table(out, s->settings, err) : ST_OK;
}

void item_columns_close(struct item_columns *c)
{
    arena_close(&c->arena);
}

/* ---- the item's side ---- */

struct foreign_search {
    const struct item_columns *columns;
    const char *found;
};

static void note_foreign(void *foreign_search, UNUSED const struct schema *s, const char *column)
{
    struct foreign_search *search = foreign_search;
    if (find(search->columns->names, search->columns->n, column) == SIZE_MAX) search->found = column;
}

enum status item_columns_check(const struct item_columns *c, const struct schema *s, const bool *item_side,
                               struct error *err)
{
    for (size_t f = 0; f < s->n_features; f++) {
        struct foreign_search search = {c, NULL};
        if (item_side[f]) visit_inputs(s, f, note_foreign, &search);
        if (!search.found) continue;
        size_t i = find(s->plan->known, s->plan->n_known, search.found);
        bool changes = i != SIZE_MAX && changes_with_time(s, s->plan->known_owner[i]);
        config_fail(err, s->settings->retrieve->at, "retrieve.item_side: feature %s reads the column %s, which %s",
                    s->features[f].name, search.found,
                    changes ? "comes from a counter or a dated side table, so an item "
                              "has no single value of it"
                            : "is not known to belong to the item");
        return error_hint(err, ST_USAGE, "%s",
                          changes ? "leave this feature to the ranking tasks"
                                  : "if the column belongs to the item, add it to retrieve.columns");
    }
    return ST_OK;
}
