/* Expands ranges such as C1..26 in the keys that list columns. This happens before the tree becomes settings, so
 * checkpoints and bundles store the single names, and a stored name is never expanded. */
#include <string.h>

#include "common/config/config.h"

struct expansion {
    struct arena *arena;
    const struct node *root;
    const char *stored; /* a stored configuration's path, whose names are not expanded; or NULL */
    struct error *err;
};

static bool is_backquoted(const char *text, const char *name)
{
    size_t n = strlen(name);
    for (const char *c = strchr(text, '`'); c; c = strchr(c + 1, '`'))
        if (strncmp(c + 1, name, n) == 0 && c[1 + n] == '`') return true;
    return false;
}

/* Whether any key at or below `node` that takes one column or an expression, such as `label`, consists of just this
 * column name. A name such as C1..26 is then a real column, and no range. */
static bool is_read(const struct node *node, const char *name)
{
    static const char *const keys[] = {"column", "expr", "label", "present", "row_weight", "duration",
                                       "where",  "by",   "group", "key",     "time"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const struct node *value = node_get(node, keys[i]);
        if (!value || value->kind != NODE_SCALAR) continue;
        if (strcmp(value->text, name) == 0 || is_backquoted(value->text, name)) return true;
    }
    for (size_t i = 0; i < node->n; i++)
        if (is_read(node->items[i], name)) return true;
    return false;
}

/* Appends a column's name to the list, or all names of a range such as C1..26. */
static enum status add_entry(const struct expansion *x, struct node *entry, struct node *list, bool *expanded)
{
    struct name_list names = {0};
    bool range = entry->kind == NODE_SCALAR && names_is_range(entry->text) &&
                 !(x->stored && entry->at.file == x->stored) && !is_read(x->root, entry->text);
    if (!range) return node_append(x->arena, list, NULL, entry) ? ST_OK : config_no_memory(x->err);
    *expanded = true;
    TRY(names_expand(x->arena, &names, entry->text, entry->at, x->err));
    if (list->n + names.n > NAMES_MAX)
        return config_fail(x->err, entry->at, "range '%s' makes more than %d names", entry->text, NAMES_MAX);
    for (size_t i = 0; i < names.n; i++) {
        struct node *name = node_scalar(x->arena, names.v[i], strlen(names.v[i]), true, entry->at);
        if (!name || !node_append(x->arena, list, NULL, name)) return config_no_memory(x->err);
    }
    return ST_OK;
}

static enum status expand_value(const struct expansion *x, struct node **value)
{
    if ((*value)->kind == NODE_MAP) return ST_OK;
    struct node *list = node_list(x->arena, (*value)->at);
    bool expanded = false;
    if (!list) return config_no_memory(x->err);
    if ((*value)->kind == NODE_SCALAR) TRY(add_entry(x, *value, list, &expanded));
    for (size_t i = 0; i < (*value)->n; i++) TRY(add_entry(x, (*value)->items[i], list, &expanded));
    if (expanded) *value = list;
    return ST_OK;
}

static enum status expand_group(const struct expansion *x, const struct option_group *group, struct node *map)
{
    if (map->kind != NODE_MAP) return ST_OK;
    for (size_t i = 0; i < map->n; i++) {
        const struct option *o = option_find(group, map->keys[i]->text);
        struct node *value = map->items[i];
        if (!o) continue;
        if (o->flags & OPTION_RANGES) TRY(expand_value(x, &map->items[i]));
        if (o->type == OPTION_GROUP) TRY(expand_group(x, o->group, value));
        if (o->type == OPTION_LIST)
            for (size_t k = 0; k < value->n; k++) TRY(expand_group(x, o->group, value->items[k]));
    }
    return ST_OK;
}

enum status ranges_expand(struct arena *a, struct node *root, const char *stored, struct error *err)
{
    return expand_group(&(struct expansion){a, root, stored, err}, &option_root, root);
}
