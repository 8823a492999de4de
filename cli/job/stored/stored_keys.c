#include "cli/job/stored/stored_keys.h"

#include <string.h>

#include "common/config/check/splits.h"
#include "common/config/config.h"
#include "data/raw/convert/foreign_command.h"
#include "data/raw/listing/present_paths.h"

static bool is_typed(struct origin at)
{
    return at.file && !strcmp(at.file, "--set");
}

struct anchor {
    const char *folder;
    bool only_typed;
    struct key_changes *out;
};

static void anchor_list(const struct anchor *a, const char *source, const char *name, const struct list_cfg *list,
                        present_paths_item *anchor)
{
    struct arena *arena = a->out->arena;
    const char **items = arena_take(arena, list->n + 1, sizeof *items);
    bool has_changed = false;
    if (!items || (a->only_typed && !is_typed(list->at))) return;
    for (size_t i = 0; i < list->n; i++) {
        items[i] = anchor(arena, a->folder, list->v[i], i);
        has_changed |= items[i] != list->v[i];
    }
    if (has_changed) key_changes_put_texts(a->out, arena_printf(arena, "%s.%s", source, name), items, list->n);
}

static void anchor_source(const struct anchor *a, const char *key, const struct source_cfg *source)
{
    if (!key) return;
    anchor_list(a, key, "files", &source->files, present_paths_pattern);
    /* The paths in data.command are not rewritten if the command comes from another user's stored run. mtps trusts a
     * command that the current user has typed, and the rewritten one would look like such a command. */
    if (!foreign_command_is(source)) anchor_list(a, key, "command", &source->command, present_paths_word);
}

static void anchor_sources(const struct anchor *a, const struct settings *s)
{
    anchor_source(a, "data.train", &s->data.train);
    anchor_source(a, "data.eval", &s->data.eval);
    anchor_source(a, "data.valid", &s->data.valid.source);
    anchor_source(a, "pretrain.data", &s->pretrain.data);
    for (size_t i = 0; i < s->data.n_joins; i++)
        anchor_source(a, arena_printf(a->out->arena, "data.joins.%zu", i), &s->data.joins[i].source);
}

void stored_keys_anchor_sources(const struct settings *s, const char *folder, struct key_changes *out)
{
    anchor_sources(&(struct anchor){folder, false, out}, s);
}

void stored_keys_anchor_typed(const struct settings *s, const char *folder, struct key_changes *out)
{
    const struct {
        const char *key, *path;
    } places[] = {
        {"data.cache", s->data.cache}, {"hot_start.from", s->hot_start.from}, {"follow.publish", s->follow.publish}};
    anchor_sources(&(struct anchor){folder, true, out}, s);
    for (size_t i = 0; i < sizeof places / sizeof *places; i++) {
        const struct node *value = config_node(s, places[i].key);
        if (value && is_typed(value->at) && present_paths_is_relative(places[i].path))
            key_changes_put_text(out, places[i].key, arena_printf(out->arena, "%s/%s", folder, places[i].path));
    }
}

static void unresolve(const struct settings *s, const char *key, const struct text_cfg *where, struct key_changes *out)
{
    const struct text written = splits_written(s, where);
    if (where->text && written.s != where->text)
        key_changes_put_text(out, key, arena_strndup(out->arena, written.s, written.n));
}

void stored_keys_unresolve(const struct settings *s, struct key_changes *out)
{
    const struct data_cfg *d = &s->data;
    unresolve(s, "data.train.where", &d->train.where, out);
    unresolve(s, "data.eval.where", &d->eval.where, out);
    unresolve(s, "data.valid.where", d->valid.where.text ? &d->valid.where : &d->valid.source.where, out);
}
