#include "common/config/load/linear_defaults.h"

#include <math.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/tree/flow.h"

/* The first accumulator and beta damp an id's first step by about half of one row's gradient in a batch of 1,024, so
 * that a rare id does not jump by the whole rate. */
static const struct linear_default {
    const char *type;
    const char *path[3];           /* leads to the mapping with the key `optimizer`, and ends with NULL */
    const char *optimizer, *after; /* with `after`, rate_of_ids() stands between the two */
} linear_defaults[] = {
    {"lr", {"tables", "default"}, "{adagrad: {lr: ", ", initial_accumulator: 2.5e-7}}"},
    {"lr", {"train"}, "{adam: {lr: 0.01}}", NULL},
    {"fm", {"model", "wide"}, "{ftrl: {lr: ", ", beta: 1e-3}}"},
};

enum { MANY_IDS = 25 }; /* a pattern or a list counts as so many ids, since only the rows tell their number */

static const struct origin nowhere = {"default", 0, 0};

static struct node *child(const struct node *map, const char *key)
{
    return map && map->kind == NODE_MAP ? node_get(map, key) : NULL;
}

static bool is_type(const struct node *model, const char *type)
{
    const struct node *own = child(model, "type");
    return own && own->kind == NODE_SCALAR && !strcmp(own->text, type);
}

/* Whether the model has this type, or only the blocks of that type's definition. */
static bool has_type(const struct node *root, const char *type)
{
    const struct node *model = child(root, "model"), *blocks = child(model, "blocks");
    if (!is_type(model, "blocks") || !blocks || blocks->kind != NODE_LIST) return is_type(model, type);
    size_t n_linear = 0, n_fm = 0, n_wide = 0;
    for (size_t i = 0; i < blocks->n; i++) {
        n_linear += child(blocks->items[i], "linear") != NULL;
        n_fm += child(blocks->items[i], "fm") != NULL;
        n_wide += child(blocks->items[i], "wide") != NULL;
    }
    return strcmp(type, "lr") ? n_fm && n_fm + n_wide == blocks->n : n_linear && n_linear == blocks->n;
}

static bool is_left_out(const struct node *node)
{
    return !node || node_is_null(node);
}

static size_t count_name(const struct node *name, bool is_list)
{
    if (name->kind != NODE_SCALAR) return 1;
    return is_list || strpbrk(name->text, "*?[") ? MANY_IDS : names_count(name->text);
}

static size_t count_ids(const struct node *feature)
{
    const struct node *kind = child(feature, "kind"), *name = child(feature, "name"), *names = child(feature, "names");
    const bool is_list = !is_left_out(child(feature, "split"));
    if (kind && kind->kind == NODE_SCALAR && strcmp(kind->text, "id") != 0) return 0;
    if (!is_left_out(child(feature, "bucketize"))) return 0; /* its few ids are frequent */
    if (!names || names->kind != NODE_LIST) return count_name(name ? name : names ? names : feature, is_list);
    size_t n = 0;
    for (size_t i = 0; i < names->n; i++) n += count_name(names->items[i], is_list);
    return n;
}

/* All new ids of a row take their large first steps together, so the rate falls with their number. */
static double rate_of_ids(const struct node *root)
{
    const struct node *features = child(root, "features");
    size_t n = 0;
    for (size_t i = 0; features && features->kind == NODE_LIST && i < features->n; i++)
        n += count_ids(features->items[i]);
    return n <= 6 ? 0.4 : fmax(0.1, 2.4 / (double)n);
}

static enum status add(struct arena *a, struct node *map, const struct node *earlier, const struct linear_default *d,
                       struct error *err)
{
    const double rate = rate_of_ids(map);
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
    const char *text = d->after ? arena_printf(a, "%s%.2g%s", d->optimizer, rate, d->after) : d->optimizer;
    if (!stored && text) TRY(flow_parse(a, text, strlen(text), nowhere.file, &value, err));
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
