/* Fills in the default layer sizes that a model's type needs, if the file leaves them out. They cannot be ordinary
 * defaults in the option table, because for some types a missing size means that the part is absent: `esmm` then has
 * no bottom network, and `blocks` no towers. The option table repeats these values only for the manual. */
#include <string.h>

#include "common/config/load/short_forms.h"
#include "common/config/table/option_rows.h"
#include "common/config/tree/flow.h"

enum {
    WITH_BOTTOM = FOR(MODEL_DNN) | FOR(MODEL_WIDE_DEEP) | FOR(MODEL_DEEPFM) | FOR(MODEL_SHARE_BOTTOM),
    WITH_POOL = FOR(MODEL_OMOE) | FOR(MODEL_MMOE),
    WITH_OWN = FOR(MODEL_CGC) | FOR(MODEL_PLE),
    WITH_TOWERS = WITH_POOL | WITH_OWN | FOR(MODEL_SHARE_BOTTOM) | FOR(MODEL_ESMM) | FOR(MODEL_AITM)
};

struct model_size {
    unsigned types;
    const char *part, *key, *value;
    const char *of_task; /* the key with which a task overrides this size, or NULL */
};
static const struct model_size sizes[] = {
    {WITH_BOTTOM, "bottom", "layers", "[128, 64]", NULL},
    {FOR(MODEL_WIDE_DEEP), "wide", "features", "[\"*\"]", NULL},
    {WITH_POOL, "experts", "count", "4", NULL},
    {WITH_OWN, "experts", "own", "1", "own"},
    {WITH_OWN, "experts", "shared", "2", NULL},
    {WITH_POOL | WITH_OWN, "experts", "layers", "[64]", NULL},
    {WITH_TOWERS, "towers", "layers", "[32]", "tower"},
    {FOR(MODEL_TWO_TOWER), "user", "layers", "[64, 32]", NULL},
    {FOR(MODEL_TWO_TOWER), "item", "layers", "[64, 32]", NULL},
    {FOR(MODEL_PLE), "experts", "levels", "2", NULL},
};

/* Returns the model's type as the one-bit mask FOR(type), or 0 if the type is missing or unknown. */
static unsigned type_of(const struct node *model)
{
    const struct node *type = node_get(model, "type");
    const char *const *names = option_find(&option_model, "type")->names;
    for (size_t i = 0; type && type->kind == NODE_SCALAR && names[i]; i++)
        if (!strcmp(names[i], type->text)) return FOR(i);
    return 0;
}

/* Whether some ranking task needs the model's default for this size, because it does not set its own. */
static bool is_needed(const struct model_size *size, const struct node *model, const struct node *tasks)
{
    const struct node *part = node_get(model, size->part);
    if (!(size->types & type_of(model))) return false;
    if (part && (part->kind != NODE_MAP || node_get(part, size->key))) return false;
    for (size_t k = 0; k < tasks->n; k++) {
        const struct node *task = tasks->items[k];
        const struct node *own = size->of_task ? node_get(task, size->of_task) : NULL;
        if (own && own->kind == NODE_MAP) own = node_get(own, size->key);
        if (!own && !node_get(task, "retrieve")) return true;
    }
    return false;
}

static enum status add_size(struct arena *a, const struct model_size *size, struct node *model, struct error *err)
{
    struct node *value, *part = node_get(model, size->part);
    TRY(flow_parse(a, size->value, strlen(size->value), "default", &value, err));
    if (!part) part = node_map(a, value->at);
    if (!part || !node_put(a, part, size->key, value->at, value) || !node_put(a, model, size->part, part->at, part))
        return config_no_memory(err);
    return ST_OK;
}

enum status model_sizes_add(struct arena *a, struct node *root, struct error *err)
{
    struct node *model = node_get(root, "model");
    const struct node *tasks = node_get(root, "tasks");
    for (size_t i = 0; model && tasks && i < sizeof sizes / sizeof *sizes; i++)
        if (is_needed(&sizes[i], model, tasks)) TRY(add_size(a, &sizes[i], model, err));
    return ST_OK;
}
