/* Finds the keys under `model` that are set for other model types. A key that has its default value is never
 * reported, because a printed configuration contains every key. */
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/config/presets/presets.h"

static bool is_default_value(const struct option *o, const struct node *value)
{
    if (value->kind == NODE_LIST) return o->def && !value->n;
    if (value->kind == NODE_SCALAR) return o->def && strcmp(o->def, value->text) == 0;
    return false;
}

/* Whether the value, or a key inside it, differs from its default. */
static bool is_set(const struct option *o, const struct node *value)
{
    if (value->at.file && strcmp(value->at.file, "default") == 0) return false;
    if (value->kind != NODE_MAP) return !is_default_value(o, value);
    if (o->type == OPTION_CHOICE && strcmp(value->keys[0]->text, o->def) != 0)
        return true;
    for (size_t i = 0; i < value->n; i++)
        if (is_set(option_find(o->group, value->keys[i]->text), value->items[i]))
            return true;
    return false;
}

static void list_unused(const struct settings *s, const struct option_group *group,
                        const struct node *map, const char *outer, struct buffer *out)
{
    for (size_t i = 0; i < map->n; i++) {
        const struct option *o = option_find(group, map->keys[i]->text);
        if (!is_set(o, map->items[i])) continue;
        if (!preset_uses(&s->model, o))
            buffer_printf(out, "%smodel.%s%s%s", out->n ? ", " : "", outer,
                          *outer ? "." : "", o->key);
        else if (o->type == OPTION_GROUP)
            list_unused(s, o->group, map->items[i], o->key, out);
    }
}

enum status settings_unused_model_keys(const struct settings *s, char **out,
                                       struct error *err)
{
    struct buffer keys = {0};
    list_unused(s, option_find(&option_root, "model")->group, config_node(s, "model"), "",
                &keys);
    return buffer_take(&keys, out, err);
}
