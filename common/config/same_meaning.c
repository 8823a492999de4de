#include "common/config/same_meaning.h"

#include <fnmatch.h>
#include <string.h>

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

bool same_meaning_is_declared(const struct hot_start_cfg *now,
                              const struct hot_start_cfg *then, const char *kind,
                              const char *name)
{
    const size_t n = strlen(kind);
    for (size_t i = 0; i < now->rename.n; i++) {
        const char *entry = now->rename.key[i];
        bool fits = !strncmp(entry, kind, n) && !fnmatch(entry + n, name, FNM_NOESCAPE);
        if (fits && maps_to_itself(now, entry) && !maps_to_itself(then, entry))
            return true;
    }
    return false;
}

const char *rename_old_name(const struct hot_start_cfg *now,
                            const struct hot_start_cfg *then, const char *kind,
                            const char *name)
{
    const struct pairs_cfg *r = &now->rename;
    size_t n = strlen(kind);
    for (size_t i = 0; i < r->n; i++)
        if (!strncmp(r->key[i], kind, n) && !strcmp(r->key[i] + n, name) &&
            !strncmp(r->value[i], kind, n) &&
            !rename_has_entry(then, r->key[i], r->value[i]))
            return r->value[i] + n;
    return same_meaning_is_declared(now, then, kind, name) ? name : NULL;
}

const char *same_meaning_hint(struct arena *arena, const struct hot_start_cfg *then,
                              const char *kind, const char *name)
{
    const struct hot_start_cfg none = {0};
    const char *entry = arena_printf(arena, "%s%s", kind, name);
    while (entry && maps_to_itself(then, entry))
        entry = arena_printf(arena, "%s*", entry);
    if (!entry) return "";
    const char *why =
        same_meaning_is_declared(then, &none, kind, name)
            ? " (an entry that the checkpoint already had covers no later change)"
            : "";
    const char *hint =
        arena_printf(arena, "set hot_start.rename={%s: %s}%s", entry, entry, why);
    return hint ? hint : "";
}
