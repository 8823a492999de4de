#include "common/config/same_meaning.h"

#include <fnmatch.h>
#include <string.h>

bool task_is_always_present(const struct task_cfg *t)
{
    return t->present.text && !strcmp(t->present.text, "true");
}

const char *task_condition(const struct task_cfg *t)
{
    return task_is_always_present(t) ? NULL : t->present.text;
}

bool rename_has_entry(const struct hot_start_cfg *h, const char *key, const char *value)
{
    for (size_t i = 0; i < h->rename.n; i++)
        if (!strcmp(h->rename.key[i], key)) return !strcmp(h->rename.value[i], value);
    return false;
}

static bool maps_to_itself(const struct hot_start_cfg *h, const char *entry)
{
    return rename_has_entry(h, entry, entry);
}

bool same_meaning_is_declared(const struct hot_start_cfg *now, const struct hot_start_cfg *then, const char *kind,
                              const char *name)
{
    const size_t n = strlen(kind);
    for (size_t i = 0; i < now->rename.n; i++) {
        const char *entry = now->rename.key[i];
        bool fits = !strncmp(entry, kind, n) && !fnmatch(entry + n, name, FNM_NOESCAPE);
        if (fits && maps_to_itself(now, entry) && !maps_to_itself(then, entry)) return true;
    }
    return false;
}

const char *rename_old_name(const struct hot_start_cfg *now, const struct hot_start_cfg *then, const char *kind,
                            const char *name)
{
    const struct pairs_cfg *r = &now->rename;
    size_t n = strlen(kind);
    for (size_t i = 0; i < r->n; i++)
        if (!strncmp(r->key[i], kind, n) && !strcmp(r->key[i] + n, name) && !strncmp(r->value[i], kind, n) &&
            !rename_has_entry(then, r->key[i], r->value[i]))
            return r->value[i] + n;
    return same_meaning_is_declared(now, then, kind, name) ? name : NULL;
}

/* The name of the checkpoint's task whose weights this task loads. */
static const char *source_of(const struct settings *now, const struct task_cfg *task, const struct settings *then)
{
    const char *old = rename_old_name(&now->hot_start, &then->hot_start, "task/", task->name);
    return old ? old : task->name;
}

static bool have_same_label(const struct task_cfg *a, const struct task_cfg *b)
{
    return a->label.text && b->label.text && !strcmp(a->label.text, b->label.text);
}

const struct task_cfg *rename_old_task(const struct settings *now, const struct task_cfg *task,
                                       const struct settings *then)
{
    const char *name = source_of(now, task, then);
    const struct task_cfg *old = then->tasks, *end = then->tasks + then->n_tasks;
    if (!strcmp(name, task->name)) return NULL;
    while (old < end && strcmp(old->name, name) != 0) old++;
    if (old == end) return NULL;
    size_t n_heirs = 0;
    for (size_t k = 0; k < now->n_tasks; k++) n_heirs += !strcmp(source_of(now, &now->tasks[k], then), name);
    return n_heirs == 1 || have_same_label(old, task) ? old : NULL;
}

const struct task_cfg *rename_old_task_with_label(const struct settings *now, const struct task_cfg *task,
                                                  const struct settings *then)
{
    const struct task_cfg *old = rename_old_task(now, task, then);
    return old && have_same_label(old, task) ? old : NULL;
}

const char *rename_old_task_name(const struct settings *now, const struct task_cfg *task, const struct settings *then)
{
    const struct task_cfg *old = rename_old_task(now, task, then);
    return (old ? old : task)->name;
}

const char *rename_new_task_name(const struct settings *now, const struct settings *then, const struct task_cfg *old)
{
    const char *heir = NULL;
    bool is_taken = false;
    for (const struct task_cfg *t = now->tasks; t < now->tasks + now->n_tasks; t++) {
        const struct task_cfg *source = rename_old_task(now, t, then);
        const bool has_name = !strcmp(t->name, old->name);
        if (has_name && !source) return t->name;
        if (source == old && !heir) heir = t->name;
        is_taken |= has_name;
    }
    return heir || is_taken ? heir : old->name;
}

const char *rename_old_biases(const struct settings *now, const struct settings *then, const char *name)
{
    for (size_t k = now->n_ranking_tasks + 1; k < now->n_tasks; k++) {
        const char *biases = now->tasks[k].retrieve.bias_feature;
        if (!biases || strcmp(biases, name) != 0) continue;
        const struct task_cfg *old = rename_old_task(now, &now->tasks[k], then);
        if (old && &old->retrieve != then->retrieve) return old->retrieve.bias_feature;
    }
    return NULL;
}

const char *same_meaning_hint(struct arena *arena, const struct hot_start_cfg *then, const char *kind, const char *name)
{
    const struct hot_start_cfg none = {0};
    const char *entry = arena_printf(arena, "%s%s", kind, name);
    while (entry && maps_to_itself(then, entry)) entry = arena_printf(arena, "%s*", entry);
    if (!entry) return "";
    const char *why = same_meaning_is_declared(then, &none, kind, name)
                          ? " (an entry that the checkpoint already had covers no later change)"
                          : "";
    const char *hint = arena_printf(arena, "set hot_start.rename={%s: %s}%s", entry, entry, why);
    return hint ? hint : "";
}
