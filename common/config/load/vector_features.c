/* The written tree is changed before it is bound, so a stored configuration has the result. */
#include "common/config/load/vector_features.h"

#include <string.h>

#include "common/config/presets/presets.h"
#include "common/config/tree/flow.h"

static struct node *child(const struct node *map, const char *key)
{
    return map && map->kind == NODE_MAP ? node_get(map, key) : NULL;
}

static const char *text_at(const struct node *map, const char *key)
{
    const struct node *value = child(map, key);
    return value && value->kind == NODE_SCALAR ? value->text : "";
}

static bool is_text(const struct node *node, const char *text)
{
    return node && node->kind == NODE_SCALAR && !strcmp(node->text, text);
}

static bool lists(const struct node *list, const char *text)
{
    for (size_t i = 0; list && i < list->n; i++)
        if (is_text(list->items[i], text)) return true;
    return is_text(list, text);
}

static struct node *find_entry(const struct node *list, const char *key, const char *text)
{
    for (size_t i = 0; list && i < list->n; i++)
        if (lists(child(list->items[i], key), text)) return list->items[i];
    return NULL;
}

/* ---- as a dense feature ---- */

static bool needs_numbers(const struct node *root, const struct node *feature)
{
    const struct node *model = child(root, "model"),
                      *joins = child(child(root, "data"), "joins");
    if (!joins || !joins->n) return true;
    for (struct model_cfg m = {0}; m.type < MODEL_BLOCKS; m.type++)
        if (is_text(child(model, "type"), model_type_name(m.type)) &&
            (preset_lacks_embeddings(&m) || preset_needs_one_dim(&m)))
            return true;
    return is_text(child(feature, "kind"), "dense") || child(feature, "width") ||
           child(feature, "transform") || child(feature, "default") ||
           lists(child(child(model, "wide"), "features"), text_at(feature, "name"));
}

static enum status make_dense(struct arena *a, struct node *feature, struct node *dim,
                              struct error *err)
{
    static const char usual[] =
        "{kind: dense, default: mean, transform: [standardize, {clip: [-3, 3]}]}";
    struct node *keys;
    TRY(flow_parse(a, usual, strlen(usual), feature->at.file, &keys, err));
    bool ok = node_put(a, keys, "width", dim->at, dim);
    node_take(feature, "column");
    node_take(feature, "table");
    node_take(feature, "key");
    for (size_t i = 0; ok && i < keys->n; i++)
        if (!child(feature, keys->keys[i]->text))
            ok = node_put(a, feature, keys->keys[i]->text, feature->at, keys->items[i]);
    return ok ? ST_OK : config_no_memory(err);
}

/* ---- the blocks that shorten the vector ---- */

/* A network that reads these blocks would bypass cross layers. If a later file or --set adds such
 * layers, it reads those instead. */
static void give_way_to_cross(const struct node *model, const char *feature)
{
    struct node *bottom = child(model, "bottom");
    const struct node *layers = child(child(model, "cross"), "layers"),
                      *of = child(bottom, "of");
    const struct node *block =
        find_entry(child(model, "blocks"), "name", text_at(bottom, "of"));
    if (layers && of && layers->layer > of->layer && !is_text(layers, "0") &&
        lists(child(block, "except"), feature))
        node_take(bottom, "of");
}

static void remove_from(struct node *block, const char *key, const char *name)
{
    struct node *list = child(block, key);
    if (!lists(list, name) || list->kind != NODE_LIST) return;
    for (size_t i = list->n; i-- > 0;)
        if (is_text(list->items[i], name)) node_remove(list, i);
    if (!list->n) node_take(block, key);
}

static void remove_blocks_of(struct node *blocks, const char *feature)
{
    if (!blocks || find_entry(blocks, "name", feature)) return;
    for (size_t i = blocks->n; i-- > 0;) {
        const struct node *block = blocks->items[i];
        if (!is_text(child(block, "of"), feature)) continue;
        node_remove(blocks, i);
        for (size_t k = i; k < blocks->n; k++) {
            remove_from(blocks->items[k], "of", text_at(block, "name"));
            remove_from(blocks->items[k], "except", feature);
        }
    }
}

enum status vector_features_adapt(struct arena *a, struct node *root, struct error *err)
{
    struct node *tables = child(root, "tables");
    const struct node *features = child(root, "features"), *model = child(root, "model");
    for (size_t t = tables && tables->kind == NODE_MAP ? tables->n : 0; t-- > 0;) {
        const char *table = tables->keys[t]->text,
                   *column = text_at(tables->items[t], "vectors");
        struct node *feature = find_entry(features, "name", column);
        struct node *dim = child(tables->items[t], "dim");
        const char *reads = child(feature, "table") ? text_at(feature, "table") : column;
        if (!*column || !dim || strcmp(reads, table) != 0) continue;
        give_way_to_cross(model, column);
        if (!feature && !find_entry(features, "names", column))
            remove_blocks_of(child(model, "blocks"), column);
        if (!child(feature, "column") || child(feature, "split") ||
            !needs_numbers(root, feature))
            continue;
        TRY(make_dense(a, feature, dim, err));
        if (!find_entry(features, "table", table) &&
            (!strcmp(table, column) || !find_entry(features, "name", table)))
            node_remove(tables, t);
    }
    return ST_OK;
}
