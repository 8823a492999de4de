#include "common/config/linear_defaults.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/config/config.h"
#include "common/config/shape.h"
#include "common/config/tree/flow.h"

/* The *damping*, which is the first accumulator or beta, is about as large as one row's part in a batch's gradient.
 * A rare id's first step then does not jump by the whole rate. */
static const struct linear_default {
    const char *type;
    const char *path[3]; /* leads to the mapping with the key `optimizer`, and ends with NULL */
    const char *kind;
    const char *damping; /* its key; without one, the optimiser has NETWORK_RATE */
    double usual;        /* the damping for SHAPE_BASE_BATCH rows */
    bool is_square;      /* it stands for a squared gradient */
} linear_defaults[] = {
    {"lr", {"tables", "default"}, "adagrad", "initial_accumulator", 2.5e-7, true},
    {"lr", {"train"}, .kind = "adam"},
    {"fm", {"model", "wide"}, "ftrl", "beta", 1e-3, false},
};
enum { N_DEFAULTS = sizeof linear_defaults / sizeof *linear_defaults };

#define NETWORK_RATE "0.01"
enum { MANY_IDS = 25 }; /* a pattern or a list counts as so many ids until the rows tell their number */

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

/* Returns the mapping that has the optimiser, or NULL. */
static struct node *owner_in(const struct node *root, const struct linear_default *d)
{
    struct node *map = child(root, d->path[0]);
    return d->path[1] ? child(map, d->path[1]) : map;
}

/* ---- the rate ---- */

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
static double rate_of_ids(const struct node *root, size_t found_ids)
{
    const struct node *features = child(root, "features");
    size_t n = found_ids;
    const bool is_found = n > 0;
    for (size_t i = 0; !is_found && features && features->kind == NODE_LIST && i < features->n; i++)
        n += count_ids(features->items[i]);
    return n <= 6 ? 0.4 : fmax(0.1, 2.4 / (double)n);
}

bool linear_defaults_need_ids(const struct settings *s)
{
    const struct node *written = s->tree->written;
    for (const struct linear_default *d = linear_defaults; d < linear_defaults + N_DEFAULTS; d++)
        if (d->damping && has_type(written, d->type) && is_left_out(child(owner_in(written, d), "optimizer")))
            return true;
    return false;
}

/* ---- the damping ---- */

/* Its node has is_open set while it follows the base batch. */
static struct node *damping_in(const struct node *owner, const struct linear_default *d)
{
    struct node *value = d->damping ? child(child(child(owner, "optimizer"), d->kind), d->damping) : NULL;
    return value && value->kind == NODE_SCALAR ? value : NULL;
}

struct digits {
    char text[32];
};

static struct digits damping_for(const struct linear_default *d, double base_batch)
{
    const double scale = SHAPE_BASE_BATCH / base_batch;
    struct digits out;
    snprintf(out.text, sizeof out.text, "%.3g", d->usual * scale * (d->is_square ? scale : 1));
    return out;
}

static double base_batch_in(const struct node *root)
{
    static const char *const keys[] = {"base_batch_size", "batch_size"};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const struct node *value = child(child(root, "train"), keys[i]);
        const double rows = value && value->kind == NODE_SCALAR ? strtod(value->text, NULL) : 0;
        if (rows >= 1) return rows;
    }
    return SHAPE_BASE_BATCH;
}

static const struct linear_default *damped_default(const struct settings *s)
{
    for (const struct linear_default *d = linear_defaults; d < linear_defaults + N_DEFAULTS; d++)
        if (has_type(s->tree->root, d->type) && damping_in(owner_in(s->tree->root, d), d)) return d;
    return NULL;
}

static enum status put_damping(struct settings *s, const struct linear_default *d, const char *text, struct error *err)
{
    struct node *value = damping_in(owner_in(s->tree->root, d), d);
    const double x = strtod(text, NULL);
    if (x == strtod(value->text, NULL)) return ST_OK;
    value->text = arena_strdup(s->arena, text);
    if (!value->text) return config_no_memory(err);
    if (!d->is_square) s->model.wide_optimizer.beta = x;
    for (struct table_cfg *t = s->tables; d->is_square && t < s->tables + s->n_tables; t++) {
        const struct node *own = damping_in(child(child(s->tree->root, "tables"), t->name), d);
        if (t->optimizer.kind == s->tables->optimizer.kind && (!own || own == value))
            t->optimizer.initial_accumulator = x;
    }
    return ST_OK;
}

enum status linear_defaults_follow_batch(struct settings *s, struct error *err)
{
    const struct linear_default *d = damped_default(s);
    if (!d || !damping_in(owner_in(s->tree->root, d), d)->is_open) return ST_OK;
    return put_damping(s, d, damping_for(d, (double)s->train.base_batch_size).text, err);
}

double linear_defaults_damping(const struct settings *s)
{
    const struct linear_default *d = damped_default(s);
    return d ? strtod(damping_in(owner_in(s->tree->root, d), d)->text, NULL) : 0;
}

enum status linear_defaults_set_damping(struct settings *s, double damping, struct error *err)
{
    const struct linear_default *d = damped_default(s);
    struct digits exact;
    snprintf(exact.text, sizeof exact.text, "%.15g", damping);
    return d && damping != linear_defaults_damping(s) ? put_damping(s, d, exact.text, err) : ST_OK;
}

/* ---- adding ---- */

static const char *text_of_default(const struct settings *s, const struct node *root, size_t found_ids,
                                   const struct linear_default *d)
{
    if (!d->damping) return arena_printf(s->arena, "{%s: {lr: " NETWORK_RATE "}}", d->kind);
    return arena_printf(s->arena, "{%s: {lr: %.2g, %s: %s}}", d->kind, rate_of_ids(root, found_ids), d->damping,
                        damping_for(d, base_batch_in(root)).text);
}

static enum status add(const struct settings *s, struct node *root, const struct node *earlier, size_t found_ids,
                       const struct linear_default *d, struct error *err)
{
    struct arena *a = s->arena;
    struct node *map = root;
    for (const char *const *key = d->path; *key; key++) {
        if (is_left_out(child(map, *key))) {
            struct node *empty = node_map(a, nowhere);
            if (!empty || !node_put(a, map, *key, nowhere, empty)) return config_no_memory(err);
        }
        map = child(map, *key);
        if (map->kind != NODE_MAP) return ST_OK;
    }
    if (!is_left_out(child(map, "optimizer"))) return ST_OK;
    const struct node *stored = child(owner_in(earlier, d), "optimizer");
    struct node *value = stored ? node_copy(a, stored) : NULL;
    const char *text = stored ? NULL : text_of_default(s, root, found_ids, d);
    if (text) TRY(flow_parse(a, text, strlen(text), nowhere.file, &value, err));
    if (!value || !node_put(a, map, "optimizer", nowhere, value)) return config_no_memory(err);
    struct node *damping = damping_in(map, d);
    if (!damping) return ST_OK;
    const struct digits due = damping_for(d, base_batch_in(stored ? earlier : root));
    damping->is_open = strtod(damping->text, NULL) == strtod(due.text, NULL);
    return ST_OK;
}

enum status linear_defaults_add(const struct settings *s, struct node *root, const struct node *earlier,
                                size_t found_ids, struct error *err)
{
    for (const struct linear_default *d = linear_defaults; d < linear_defaults + N_DEFAULTS; d++)
        if (has_type(root, d->type)) TRY(add(s, root, has_type(earlier, d->type) ? earlier : NULL, found_ids, d, err));
    return ST_OK;
}
