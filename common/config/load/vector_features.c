/* Changes the user's configuration tree before it becomes settings, so a stored configuration has the result. */
#include "common/config/load/vector_features.h"

#include <string.h>

#include "common/config/decisions.h"
#include "common/config/load/open_keys.h"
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

/* Returns the feature that is named after the column of vectors of table t, or NULL. */
static struct node *feature_of(const struct node *root, size_t t)
{
    const struct node *tables = child(root, "tables");
    const char *column = text_at(tables->items[t], "vectors");
    struct node *feature = find_entry(child(root, "features"), "name", column);
    const char *reads = child(feature, "table") ? text_at(feature, "table") : column;
    const bool looks_up_one = child(feature, "column") && !child(feature, "split");
    return *column && looks_up_one && child(tables->items[t], "dim") && is_text(tables->keys[t], reads) ? feature
                                                                                                        : NULL;
}

static size_t count_tables(const struct node *root)
{
    const struct node *tables = child(root, "tables");
    return tables && tables->kind == NODE_MAP ? tables->n : 0;
}

static bool needs_numbers(const struct node *root, const struct node *feature)
{
    const struct node *model = child(root, "model");
    for (struct model_cfg m = {0}; m.type < MODEL_BLOCKS; m.type++)
        if (is_text(child(model, "type"), model_type_name(m.type)) &&
            (preset_lacks_embeddings(&m) || preset_needs_one_dim(&m)))
            return true;
    return is_text(child(feature, "kind"), "dense") || child(feature, "width") || child(feature, "transform") ||
           child(feature, "default") || lists(child(child(model, "wide"), "features"), text_at(feature, "name"));
}

static enum status put_dense_keys(struct arena *a, struct node *feature, struct node *dim, struct error *err)
{
    static const char usual[] = "{kind: dense, default: mean, transform: [standardize, {clip: [-3, 3]}]}";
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

/* Rewrites the feature that looks up the vectors of table t as a dense feature. The table stays only if other
 * features read it. */
static enum status make_dense(struct settings *s, struct node *root, size_t t, bool has_side_vectors, struct error *err)
{
    struct node *tables = child(root, "tables"), *table = tables->items[t], *feature = feature_of(root, t);
    const struct node *features = child(root, "features");
    const char *name = tables->keys[t]->text;
    const struct node *namesake = find_entry(features, "name", name);
    TRY(put_dense_keys(s->arena, feature, child(table, "dim"), err));
    if (!find_entry(features, "table", name) && (!namesake || namesake == feature)) {
        node_remove(tables, t);
        return ST_OK;
    }
    if (has_side_vectors) return ST_OK;
    node_take(table, "vectors");
    node_take(table, "center");
    node_take(table, "dim");
    return config_warn(s, err, table->at,
                       "tables.%s.vectors: the column %s comes from the log and not from a side table, "
                       "so each id feature of this table ignores the vectors and learns an embedding for each id",
                       name, text_at(feature, "name"));
}

/* ---- the blocks that shorten the vector ---- */

/* The block that the network reads, or NULL. */
static struct node *input_block(const struct node *model)
{
    return find_entry(child(model, "blocks"), "name", text_at(child(model, "bottom"), "of"));
}

/* Whether model.blocks has only the blocks that `mtps init` writes to reduce the dimension of vector features: an
 * mlp for each such feature, and one block that concatenates the outputs of those with all other features. */
static bool only_shortens(const struct node *model)
{
    const struct node *blocks = child(model, "blocks"), *input = input_block(model);
    const struct node *of = child(input, "of"), *except = child(input, "except");
    size_t n = 0;
    for (size_t i = 0; blocks && i < blocks->n; i++) {
        const struct node *block = blocks->items[i];
        n += child(block, "mlp") && lists(except, text_at(block, "of")) && lists(of, text_at(block, "name"));
    }
    return n && except && n == except->n && n + 1 == blocks->n && child(input, "concat") && lists(of, "*");
}

/* Removes model.bottom.of, the explicit list of the network's inputs, if a later file or --set adds cross layers.
 * With that list, the network would bypass the cross layers. */
static void give_way_to_cross(const struct node *model, const char *feature)
{
    struct node *bottom = child(model, "bottom");
    const struct node *layers = child(child(model, "cross"), "layers"), *of = child(bottom, "of");
    if (layers && of && layers->layer > of->layer && !is_text(layers, "0") &&
        lists(child(input_block(model), "except"), feature))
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

/* ---- loading ---- */

enum status vector_features_adapt(struct settings *s, struct node *root, struct error *err)
{
    const struct node *features = child(root, "features"), *model = child(root, "model");
    const struct node *tables = child(root, "tables"), *joins = child(child(root, "data"), "joins");
    const bool has_joins = joins && joins->n;
    for (size_t t = count_tables(root); t-- > 0;) {
        const char *column = text_at(tables->items[t], "vectors");
        const struct node *feature = feature_of(root, t);
        const bool is_removed = is_text(tables->keys[t], column) && !find_entry(features, "name", column) &&
                                !find_entry(features, "names", column);
        if (feature || is_removed) give_way_to_cross(model, column);
        if (is_removed) remove_blocks_of(child(model, "blocks"), column);
        if (!feature) continue;
        struct node *input = input_block(model);
        if (input && lists(child(input, "except"), column) && only_shortens(model)) input->is_open = true;
        if (!has_joins || needs_numbers(root, feature)) TRY(make_dense(s, root, t, has_joins, err));
    }
    return ST_OK;
}

/* ---- what the rows and a checkpoint decide ---- */

static struct node *open_feature_of(const struct node *root, size_t t)
{
    struct node *feature = feature_of(root, t);
    return child(feature, "kind") ? NULL : feature;
}

bool vector_feature_is_open(const struct settings *s, const char *name)
{
    for (size_t t = 0; t < count_tables(s->tree->written); t++)
        if (is_text(child(open_feature_of(s->tree->written, t), "name"), name)) return true;
    return false;
}

bool vector_features_are_open(const struct settings *s)
{
    const struct node *input = input_block(child(s->tree->written, "model"));
    for (size_t t = 0; t < count_tables(s->tree->written); t++)
        if (open_feature_of(s->tree->written, t)) return true;
    return input && input->is_open;
}

enum status vector_feature_note_column(struct settings *s, const char *name, const char *source, struct error *err)
{
    const char *keys = arena_printf(s->arena, "{source: %s}", source);
    const char *reason = arena_printf(s->arena, "data.%s has its own column of vectors", source);
    return keys && reason ? open_keys_note_feature(s, name, keys, reason, err) : config_no_memory(err);
}

static const struct node *find_feature(const struct node *root, const char *name)
{
    const struct node *features = child(root, "features"), *entry = find_entry(features, "name", name);
    return entry ? entry : find_entry(features, "names", name);
}

static bool is_dense(const struct node *feature)
{
    return is_text(child(feature, "kind"), "dense");
}

/* Copies `default` and `transform` from the checkpoint's feature, because the earlier weights fit only numbers that
 * are prepared in that way. */
static enum status copy_preparation(struct arena *a, const struct node *from, struct node *to, struct error *err)
{
    static const char *const keys[] = {"default", "transform"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        struct node *value = child(from, keys[i]);
        node_take(to, keys[i]);
        if (value && !node_put(a, to, keys[i], to->at, value)) return config_no_memory(err);
    }
    return ST_OK;
}

static enum status choose_kind(struct settings *s, struct node *root, size_t t, const struct node *earlier,
                               enum inheritance how, struct error *err)
{
    struct node *feature = feature_of(root, t);
    const char *name = text_at(feature, "name");
    const struct node *then = find_feature(earlier, name), *found = find_feature(s->tree->found, name);
    const struct node *table_then = child(child(earlier, "tables"), child(root, "tables")->keys[t]->text);
    const bool is_in_log = is_text(child(found, "source"), "train") && !(then && how == INHERIT_RUN);
    struct decision kind = {"features.*.kind", DECIDED_TEXT("vector"), .of = name, .key = "features.*.kind"};
    if (is_dense(then)) {
        decisions_put(s, kind, "the checkpoint has it as a dense feature");
        TRY(make_dense(s, root, t, !is_in_log && (!table_then || node_given(table_then, "vectors")), err));
        return copy_preparation(s->arena, then, feature, err);
    }
    if (!found) return ST_OK;
    /* If the checkpoint looks the vectors up by id, and only the test files have them as a column, the feature stays
     * a lookup. As a dense feature it would lose its trained weights. */
    if (then && !is_in_log) {
        kind.text = "id";
        decisions_put(s, kind, "the checkpoint looks the vectors up by id");
        return ST_OK;
    }
    decisions_put(s, kind, "%s", text_at(found, "reason"));
    return make_dense(s, root, t, !is_in_log, err);
}

/* Removes the blocks that project dense vector features to fewer dimensions, if the checkpoint's network has read
 * those features directly. With such a block in between, the loaded weights for these inputs would no longer fit. */
static void keep_direct_inputs(const struct settings *s, struct node *root, const struct node *earlier)
{
    struct node *model = child(root, "model");
    const struct node *input = input_block(model), *except = child(input, "except");
    bool stays_dense = false;
    if (!except || !input->is_open || input_block(child(earlier, "model"))) return;
    for (size_t i = 0; i < except->n; i++) {
        const char *name = except->items[i]->text;
        stays_dense |= is_dense(find_feature(earlier, name)) && is_dense(find_feature(root, name));
    }
    if (!stays_dense) return;
    decisions_put(s, (struct decision){"model.shortens_vectors", DECIDED_FLAG(false)},
                  "the checkpoint's network reads the vectors directly");
    node_take(child(model, "bottom"), "of");
    node_take(model, "blocks");
}

enum status vector_features_inherit(struct settings *s, struct node *root, const struct node *earlier,
                                    enum inheritance how, struct error *err)
{
    for (size_t t = count_tables(root); t-- > 0;)
        if (open_feature_of(root, t)) TRY(choose_kind(s, root, t, earlier, how, err));
    keep_direct_inputs(s, root, earlier);
    return ST_OK;
}
