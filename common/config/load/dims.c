/* Resolves conflicting embedding widths. A feature's `dim` is short for the `dim` of its table, so one width can be
 * written in several places. If they disagree, the source with the highest precedence wins, such as --set over a
 * file, and the other values are removed. If values of the same source disagree, they stay, and check_features()
 * reports that. */
#include "common/config/load/dims.h"

#include <fnmatch.h>
#include <string.h>

#include "common/base/containers/sets.h"
#include "common/base/text/raw_text.h"
#include "common/config/config.h"
#include "common/config/load/retrieval_defaults.h"

struct dims {
    struct arena *arena;
    struct text_set tables;
    struct node *winner; /* [tables.n] a copy of each table's `dim` of the highest precedence */
    size_t n, capacity;
    struct error *err;
};

static const struct node *scalar_of(const struct node *map, const char *key)
{
    const struct node *value = node_get(map, key);
    return value && value->kind == NODE_SCALAR ? value : NULL;
}

/* Records one value that the configuration gives for a table's embedding width. *loses is set if this value is
 * overridden, because a source of higher precedence, such as --set over a file, has been recorded with another
 * value. */
static enum status enter(struct dims *d, const char *table, const struct node *dim, bool *loses)
{
    uint32_t at = text_set_add(&d->tables, raw_text_of(table));
    if (at == SET_NONE) return config_no_memory(d->err);
    if (at == d->n) {
        struct node *first = CONFIG_PUSH(d->arena, d->winner, d->n, d->capacity);
        if (!first) return config_no_memory(d->err);
        *first = *dim;
    }
    if (dim->layer > d->winner[at].layer) d->winner[at] = *dim;
    *loses = dim->layer < d->winner[at].layer && strcmp(dim->text, d->winner[at].text) != 0;
    return ST_OK;
}

static enum status enter_tables(struct dims *d, struct node *tables)
{
    if (!tables || tables->kind != NODE_MAP) return ST_OK;
    for (size_t i = 0; i < tables->n; i++) {
        const struct node *dim = scalar_of(tables->items[i], "dim");
        bool loses = false;
        if (!dim || !strcmp(tables->keys[i]->text, "default")) continue;
        TRY(enter(d, tables->keys[i]->text, dim, &loses));
        if (loses) node_take(tables->items[i], "dim");
    }
    return ST_OK;
}

/* Records the embedding width (`dim`) that the configuration's entry features[*at] sets for the tables of its
 * features. An entry may name several features. If the dim of one of them is overridden elsewhere, as by --set, the
 * entry is split so that this feature stands alone. *at is then the index of that feature's entry, and the next
 * entry has the remaining names. */
static enum status enter_feature(struct dims *d, struct node *features, size_t *at)
{
    const struct node *element = features->items[*at];
    const struct node *dim = scalar_of(element, "dim"), *table = scalar_of(element, "table");
    struct name_list names = {0};
    bool loses = false;
    if (!dim) return ST_OK;
    if (table)
        TRY(enter(d, table->text, dim, &loses));
    else
        TRY(element_names(d->arena, element, &names, d->err));
    for (size_t k = 0; k < names.n && !loses; k++) {
        TRY(enter(d, names.v[k], dim, &loses));
        if (loses)
            TRY(element_own(d->arena, option_find(&option_root, "features")->group, features, at, &names, k, d->err));
    }
    if (loses) node_take(features->items[*at], "dim");
    return ST_OK;
}

static enum status enter_all(struct dims *d, struct node *root)
{
    struct node *features = node_get(root, "features");
    TRY(enter_tables(d, node_get(root, "tables")));
    if (!features || features->kind != NODE_LIST) return ST_OK;
    for (size_t i = 0; i < features->n; i++) TRY(enter_feature(d, features, &i));
    return ST_OK;
}

enum status dims_override(struct arena *a, struct node *root, struct error *err)
{
    struct dims d = {.arena = a, .err = err};
    /* Goes through all dims twice. The first pass finds the winning dim of each table, by the precedence of its
     * source. An overridden dim that comes before the winner cannot be recognised in that pass, so the second
     * removes it. */
    enum status st = enter_all(&d, root);
    if (st == ST_OK) st = enter_all(&d, root);
    text_set_close(&d.tables);
    return st;
}

/* ---- dims from imported vectors ---- */

static const struct node *member(const struct node *map, const char *key)
{
    return map && map->kind == NODE_MAP ? node_get(map, key) : NULL;
}

static bool is_set(const struct node *value)
{
    return value && !node_is_null(value);
}

static bool reads_table(struct arena *a, const struct node *feature, const char *table)
{
    const struct node *named = member(feature, "table");
    struct name_list names = {0};
    struct error ignored; /* the names were checked when the file was loaded */
    if (named) return named->text && !strcmp(named->text, table);
    if (element_names(a, feature, &names, &ignored) != ST_OK) return false;
    for (size_t i = 0; i < names.n; i++)
        if (!strcmp(names.v[i], table) || !fnmatch(names.v[i], table, 0)) return true;
    return false;
}

/* Whether any feature reads the table. Unless `key` is NULL, only features that set this key count. */
static bool has_reader(struct arena *a, const struct node *root, const char *table, const char *key)
{
    const struct node *features = member(root, "features");
    for (size_t i = 0; features && i < features->n; i++)
        if ((!key || member(features->items[i], key)) && reads_table(a, features->items[i], table)) return true;
    return false;
}

static bool has_dim(struct arena *a, const struct node *root, const char *table)
{
    return member(member(member(root, "tables"), table), "dim") || has_reader(a, root, table, "dim");
}

/* Gives the mapping under a key, which is added if need be. NULL if memory is short. */
static struct node *open_map(struct arena *a, struct node *parent, const char *key)
{
    struct node *map = parent ? node_get(parent, key) : NULL;
    if (!parent || (map && map->kind == NODE_MAP)) return map;
    map = node_map(a, parent->at);
    return map && node_put(a, parent, key, parent->at, map) ? map : NULL;
}

static enum status put_dim(struct arena *a, struct node *root, const char *table, const char *dim, struct error *err)
{
    struct node *entry = open_map(a, open_map(a, root, "tables"), table);
    struct node *value = entry && dim ? node_scalar(a, dim, strlen(dim), true, entry->at) : NULL;
    return value && node_put(a, entry, "dim", entry->at, value) ? ST_OK : config_no_memory(err);
}

bool dims_may_follow_source(const struct settings *s)
{
    return s->tree->written && s->hot_start.resize != HOT_RESIZE_PAD && s->hot_start.resize != HOT_RESIZE_CUT;
}

bool dims_is_written(const struct settings *s, const char *table)
{
    return has_dim(s->arena, s->tree->written, table);
}

enum status dims_write(struct settings *s, const struct table_dim *dims, size_t n, struct error *err)
{
    struct node *written = node_copy(s->arena, s->tree->written); /* a copy, as other settings may share the tree */
    if (!written) return config_no_memory(err);
    for (size_t i = 0; i < n; i++)
        TRY(put_dim(s->arena, written, dims[i].table, arena_printf(s->arena, "%zu", dims[i].dim), err));
    s->tree->written = written;
    return settings_inherit_apart(s, (struct inherited){0}, INHERIT_WEIGHTS, err);
}

enum status dims_keep(struct arena *a, struct node *root, const struct node *earlier, struct error *err)
{
    const struct node *tables = member(earlier, "tables"), *usual = member(member(tables, "default"), "dim");
    if (!tables || !is_set(member(member(earlier, "hot_start"), "from"))) return ST_OK;
    for (size_t i = 0; i < tables->n; i++) {
        const char *name = tables->keys[i]->text;
        const struct node *dim = member(tables->items[i], "dim");
        if (!dim || node_equal(dim, usual) || is_set(member(tables->items[i], "vectors"))) continue;
        if (!has_dim(a, root, name) && has_reader(a, root, name, NULL)) TRY(put_dim(a, root, name, dim->text, err));
    }
    return ST_OK;
}
