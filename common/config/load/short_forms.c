#include "common/config/load/short_forms.h"

#include <string.h>

#include "common/base/text/number.h"

static const struct origin by_default = {"default", 0, 0};

static bool is_word(const struct node *node)
{
    return node->kind == NODE_SCALAR && !node_is_null(node) && !node->unresolved;
}

static bool is_number(const struct node *node)
{
    double x;
    bool percent;
    return is_word(node) && number_share(node->text, &x, &percent);
}

/* Replaces *place by {key: *place}. */
static enum status wrap(struct arena *a, struct node **place, const char *key, struct error *err)
{
    struct node *map = node_map(a, (*place)->at);
    if (!map || !node_put(a, map, key, map->at, *place)) return config_no_memory(err);
    *place = map;
    return ST_OK;
}

/* Turns a single word into a list. A word with a comma is a list that lacks its brackets. */
static enum status make_list(struct arena *a, struct node **place, struct error *err)
{
    if (!is_word(*place) || is_number(*place) || strchr((*place)->text, ',')) return ST_OK;
    struct node *list = node_list(a, (*place)->at);
    if (!list || !node_append(a, list, NULL, *place)) return config_no_memory(err);
    *place = list;
    return ST_OK;
}

/* Adds a feature entry for each column of a name or a range, because their kinds may differ. */
static enum status add_columns(struct arena *a, const struct node *word, struct node *features, struct error *err)
{
    struct name_list names = {0};
    TRY(names_expand(a, &names, word->text, word->at, err));
    if (features->n + names.n > NAMES_MAX)
        return config_fail(err, word->at, "features: at most %d names are allowed", NAMES_MAX);
    for (size_t i = 0; i < names.n; i++) {
        struct node *entry = node_map(a, word->at);
        if (!entry || !node_append(a, features, NULL, entry)) return config_no_memory(err);
        entry->is_open = true;
        const char *key = strchr(names.v[i], '*') ? "names" : "name";
        TRY(derived_put_text(a, entry, key, names.v[i], word->at, err));
    }
    return ST_OK;
}

static enum status expand_features(struct arena *a, struct node **place, struct error *err)
{
    TRY(make_list(a, place, err));
    const struct node *written = *place;
    if (written->kind != NODE_LIST) return ST_OK;
    struct node *features = node_list(a, written->at);
    if (!features) return config_no_memory(err);
    for (size_t i = 0; i < written->n; i++) {
        if (is_word(written->items[i]))
            TRY(add_columns(a, written->items[i], features, err));
        else if (!node_append(a, features, NULL, written->items[i]))
            return config_no_memory(err);
    }
    *place = features;
    return ST_OK;
}

/* Adds an entry of a list of tasks, which is NAME, {NAME: ...} or {name: NAME, ...}. */
static enum status add_task(struct arena *a, struct node *entry, struct node *tasks, struct error *err)
{
    struct node *name = node_take(entry, "name"), *task = entry;
    if (!name && entry->kind == NODE_MAP && entry->n == 1) {
        name = entry->keys[0];
        task = entry->items[0];
    }
    if (!name) name = entry;
    if (!is_word(name)) {
        config_fail(err, name->at, "tasks: expected the name of a task");
        return error_hint(err, ST_USAGE, "for example tasks: [click, like]");
    }
    if (node_get(tasks, name->text)) return config_fail(err, name->at, "tasks: '%.100s' is listed twice", name->text);
    if (task == name || node_is_null(task)) task = node_map(a, name->at);
    return task && node_append(a, tasks, name, task) ? ST_OK : config_no_memory(err);
}

static enum status expand_tasks(struct arena *a, struct node **place, struct error *err)
{
    TRY(make_list(a, place, err));
    struct node *tasks = *place;
    if (tasks->kind == NODE_LIST) {
        tasks = node_map(a, tasks->at);
        if (!tasks) return config_no_memory(err);
        for (size_t i = 0; i < (*place)->n; i++) TRY(add_task(a, (*place)->items[i], tasks, err));
        *place = tasks;
    }
    for (size_t i = 0; i < tasks->n; i++) {
        struct node **task = &tasks->items[i];
        bool truth;
        /* A task with a number, such as `like: 0.5`, is not expanded: the user may mean a weight, and would get a
         * constant label. */
        if (!is_word(*task) || is_number(*task) || number_bool((*task)->text, &truth)) continue;
        TRY(wrap(a, task, "label", err));
        (*task)->is_open = true;
    }
    return ST_OK;
}

static enum status expand_valid(struct arena *a, struct node *data, struct error *err)
{
    size_t i = node_find(data, "valid");
    if (i == data->n) return ST_OK;
    struct node **valid = &data->items[i];
    if (!is_word(*valid) && (*valid)->kind != NODE_LIST) return ST_OK;
    return wrap(a, valid, is_number(*valid) ? "fraction" : "files", err);
}

enum status short_forms_expand(struct arena *a, struct node *layer, struct error *err)
{
    for (size_t i = 0; layer->kind == NODE_MAP && i < layer->n; i++) {
        const char *key = layer->keys[i]->text;
        struct node **value = &layer->items[i];
        if (!strcmp(key, "model") && is_word(*value)) TRY(wrap(a, value, "type", err));
        if (!strcmp(key, "features")) TRY(expand_features(a, value, err));
        if (!strcmp(key, "tasks")) TRY(expand_tasks(a, value, err));
        if (!strcmp(key, "data")) TRY(expand_valid(a, *value, err));
    }
    return ST_OK;
}

enum status short_forms_keep_bare_tasks(struct arena *a, struct node *layer, struct error *err)
{
    struct node *tasks = node_get(layer, "tasks");
    for (size_t i = 0; tasks && tasks->kind == NODE_MAP && i < tasks->n; i++) {
        if (!node_is_null(tasks->items[i]) || *tasks->items[i]->text) continue;
        tasks->items[i] = node_map(a, tasks->keys[i]->at);
        if (!tasks->items[i]) return config_no_memory(err);
    }
    return ST_OK;
}

/* ---- what follows from the whole ---- */

static enum status add_labels(struct arena *a, struct node *tasks, struct error *err)
{
    for (size_t i = 0; tasks && tasks->kind == NODE_MAP && i < tasks->n; i++) {
        struct node *task = tasks->items[i];
        if (task->kind != NODE_MAP || node_get(task, "label") || node_get(task, "retrieve")) continue;
        TRY(derived_put_text(a, task, "label", tasks->keys[i]->text, tasks->keys[i]->at, err));
        task->is_open = true;
    }
    return ST_OK;
}

static bool has_extension(const char *path, const char *extension)
{
    const char *slash = strrchr(path, '/');
    const char *found = strstr(slash ? slash : path, extension);
    return found && (!found[strlen(extension)] || found[strlen(extension)] == '.');
}

static bool says_format(const struct node *map)
{
    return node_get(map, "format") || node_get(map, "delimiter") || node_get(map, "command");
}

static enum status add_format(struct arena *a, struct node **source, struct error *err)
{
    const struct node *file = (*source)->kind == NODE_MAP ? node_get(*source, "files") : *source;
    if (file && file->kind == NODE_LIST && file->n) file = file->items[0];
    if (!file || !is_word(file) || says_format(*source)) return ST_OK;
    bool is_tsv = has_extension(file->text, ".tsv");
    if (!is_tsv && !has_extension(file->text, ".jsonl")) return ST_OK;
    if ((*source)->kind != NODE_MAP) TRY(wrap(a, source, "files", err));
    return derived_put_text(a, *source, "format", is_tsv ? "tsv" : "jsonl", by_default, err);
}

static enum status add_formats(struct arena *a, struct node *data, struct error *err)
{
    if (!data || data->kind != NODE_MAP || says_format(data)) return ST_OK;
    for (size_t i = 0; i < data->n; i++) {
        const struct option *o = option_find(&option_data, data->keys[i]->text);
        if (o && o->flags & OPTION_SOURCE) TRY(add_format(a, &data->items[i], err));
        for (size_t k = 0; o && o->flags & OPTION_JOIN && k < data->items[i]->n; k++)
            TRY(add_format(a, &data->items[i]->items[k], err));
    }
    return ST_OK;
}

enum status short_forms_complete(struct arena *a, struct node *root, struct error *err)
{
    TRY(add_labels(a, node_get(root, "tasks"), err));
    return add_formats(a, node_get(root, "data"), err);
}
