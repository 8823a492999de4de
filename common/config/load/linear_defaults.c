#include "common/config/load/linear_defaults.h"

#include <string.h>

#include "common/config/config.h"
#include "common/config/tree/flow.h"

/* The first accumulator and beta damp an id's first step by about half of one row's gradient in a batch of 1,024, so
 * that a rare id does not jump by the whole rate. */
static const struct linear_default {
    const char *type, *path[3],
        *optimizer; /* `path` leads to the mapping with the key `optimizer`, and ends with NULL */
} linear_defaults[] = {
    {"lr", {"tables", "default"}, "{adagrad: {lr: 0.4, initial_accumulator: 2.5e-7}}"},
    {"lr", {"train"}, "{adam: {lr: 0.01}}"},
    {"fm", {"model", "wide"}, "{ftrl: {lr: 0.4, beta: 1e-3}}"},
};

static const struct origin nowhere = {"default", 0, 0};

static struct node *child(const struct node *map, const char *key)
{
    return map && map->kind == NODE_MAP ? node_get(map, key) : NULL;
}

static bool has_type(const struct node *root, const char *type)
{
    const struct node *own = child(child(root, "model"), "type");
    return own && own->kind == NODE_SCALAR && !strcmp(own->text, type);
}

static bool is_left_out(const struct node *node)
{
    return !node || node_is_null(node);
}

static enum status add(struct arena *a, struct node *map, const struct node *earlier, const struct linear_default *d,
                       struct error *err)
{
    for (const char *const *key = d->path; *key; key++) {
        if (is_left_out(child(map, *key))) {
            struct node *empty = node_map(a, nowhere);
            if (!empty || !node_put(a, map, *key, nowhere, empty)) return config_no_memory(err);
        }
        map = child(map, *key);
        earlier = child(earlier, *key);
        if (map->kind != NODE_MAP) return ST_OK;
    }
    if (!is_left_out(child(map, "optimizer"))) return ST_OK;
    const struct node *stored = child(earlier, "optimizer");
    struct node *value = stored ? node_copy(a, stored) : NULL;
    if (!stored) TRY(flow_parse(a, d->optimizer, strlen(d->optimizer), nowhere.file, &value, err));
    return value && node_put(a, map, "optimizer", nowhere, value) ? ST_OK : config_no_memory(err);
}

enum status linear_defaults_add(struct arena *a, struct node *root, const struct node *earlier, struct error *err)
{
    for (size_t i = 0; i < sizeof linear_defaults / sizeof *linear_defaults; i++) {
        const struct linear_default *d = &linear_defaults[i];
        if (has_type(root, d->type)) TRY(add(a, root, has_type(earlier, d->type) ? earlier : NULL, d, err));
    }
    return ST_OK;
}
