/* Writes and reads settings as one line of flow-style YAML. Bundles store this form, which the scoring library can
 * parse without libfyaml. External commands in the settings are stored without their arguments, which may hold
 * passwords. */
#include <string.h>

#include "common/base/containers/buffer.h"
#include "common/config/check/command.h"
#include "common/config/config.h"
#include "common/config/device.h"
#include "common/config/tree/flow.h"
#include "common/upgrade/config.h"

static bool append_word(struct arena *a, struct node *list, const char *text)
{
    struct node *word = node_scalar(a, text, strlen(text), false, list->at);
    return word && node_append(a, list, NULL, word);
}

/* Removes a command's arguments, which may hold a password. It keeps its program, and whether it takes a file. */
static enum status drop_arguments(struct arena *a, struct node **command, struct error *err)
{
    const struct node *written = *command;
    struct source_cfg source = {0};
    if (written->kind == NODE_SCALAR) {
        TRY(command_split(a, written->text, written->at, "command", &source.command, err));
    } else {
        source.command = (struct list_cfg){arena_take(a, written->n + 1, sizeof(char *)), written->n, written->at};
        if (!source.command.v) return config_no_memory(err);
        for (size_t i = 0; i < written->n; i++) source.command.v[i] = written->items[i]->text;
    }
    if (!source.command.n) return ST_OK;
    const bool is_made = (*command = node_list(a, written->at)) && append_word(a, *command, source.command.v[0]) &&
                         (!source_command_takes_file(&source) || append_word(a, *command, COMMAND_FILE));
    return is_made ? ST_OK : config_no_memory(err);
}

/* Removes the arguments of all commands in `value`, which is a mapping with the keys of the group, or a list of such
 * mappings. */
static enum status drop_all_arguments(struct arena *a, const struct option_group *group, struct node *value,
                                      struct error *err)
{
    for (size_t i = 0; i < value->n; i++) {
        const struct option *o = value->kind == NODE_MAP ? option_find(group, value->keys[i]->text) : NULL;
        if (value->kind == NODE_LIST)
            TRY(drop_all_arguments(a, group, value->items[i], err));
        else if (o && o->flags & OPTION_COMMAND)
            TRY(drop_arguments(a, &value->items[i], err));
        else if (o && o->group)
            TRY(drop_all_arguments(a, o->group, value->items[i], err));
    }
    return ST_OK;
}

enum status settings_print_flow(const struct settings *s, char **out, struct error *err)
{
    struct arena a = {0};
    struct buffer b = {0};
    struct node *root = node_copy(&a, s->tree->root);
    const enum status st = root ? drop_all_arguments(&a, &option_root, root, err) : config_no_memory(err);
    if (st == ST_OK) device_remove(root); /* a bundle does not depend on it */
    if (st == ST_OK) flow_put(&b, root);
    arena_close(&a);
    return st == ST_OK ? buffer_take(&b, out, err) : st;
}

static enum status read_flow(struct settings *s, const char *text, size_t n, const char *name, struct error *err)
{
    struct node *root;
    const char *file = arena_strdup(s->arena, name);
    if (!file) return config_no_memory(err);
    TRY(flow_parse(s->arena, text, n, file, &root, err));
    TRY(upgrade_stored(s->arena, root, err));
    TRY(bind_settings(s, root, err));
    return check_settings(s, err);
}

enum status settings_parse_flow(const char *text, size_t n, const char *name, struct settings **out, struct error *err)
{
    struct settings *s = NULL;
    TRY(config_create(&s, err));
    enum status st = read_flow(s, text, n, name, err);
    if (st == ST_OK)
        *out = s;
    else
        settings_destroy(s);
    return st;
}
