#include "cli/config/cancelled_keys.h"

#include <string.h>

#include "common/base/log.h"
#include "common/base/os/launcher.h"
#include "common/config/config.h"

struct search {
    struct arena arena;
    const struct assignment *later, *end; /* the assignments after the current one */
    cancelled_key_fn *found;
    void *arg;
};

/* The part of `key` below `section`. It is "" if they are equal, and NULL if the key lies elsewhere. */
static const char *below(const char *section, const char *key)
{
    const size_t n = strlen(section);
    if (strncmp(section, key, n) != 0 || (key[n] && key[n] != '.')) return NULL;
    return key + n + (key[n] == '.');
}

/* Whether the value is a mapping without this dotted key. A null or a short form replaces keys on purpose. */
static bool lacks(const struct node *value, const char *key)
{
    if (!*key || value->kind != NODE_MAP) return false;
    for (size_t i = 0; i < value->n; i++) {
        const char *rest = below(value->keys[i]->text, key);
        if (rest && !lacks(value->items[i], rest)) return false;
    }
    return true;
}

static void check_key(const struct search *s, const char *key)
{
    const char *mapping = NULL;
    for (const struct assignment *set = s->later; set < s->end; set++) {
        const char *rest = below(set->key, key);
        if (!rest) continue;
        if (!lacks(set->value, rest)) return;
        mapping = set->key;
    }
    if (mapping) s->found(s->arg, key, mapping);
}

static void check_value(struct search *s, const char *key, const struct node *value)
{
    if (!key || node_is_null(value)) return;
    if (value->kind != NODE_MAP) {
        check_key(s, key);
        return;
    }
    for (size_t i = 0; i < value->n; i++)
        check_value(s, arena_printf(&s->arena, "%s.%s", key, value->keys[i]->text), value->items[i]);
}

void cancelled_keys_find(const char *const *sets, size_t n, cancelled_key_fn *found, void *arg)
{
    if (n < 2) return;
    struct search s = {.found = found, .arg = arg};
    struct error ignored;
    struct assignment *all = arena_take(&s.arena, n, sizeof *all);
    bool is_parsed = all != NULL;
    for (size_t i = 0; is_parsed && i < n; i++) is_parsed = set_parse(&s.arena, sets[i], &all[i], &ignored) == ST_OK;
    for (size_t i = 0; is_parsed && i < n; i++) {
        s.later = all + i + 1;
        s.end = all + n;
        check_value(&s, all[i].key, all[i].value);
    }
    arena_close(&s.arena);
}

static void warn(UNUSED void *arg, const char *key, const char *mapping)
{
    log_line(LOG_WARN, "config",
             "--set %s={...} replaces the whole mapping, and so cancels the earlier option for %s; "
             "to keep that key, add it to the mapping",
             mapping, key);
}

void cancelled_keys_warn(const char *const *sets, size_t n)
{
    if (launcher_rank() == 0) cancelled_keys_find(sets, n, warn, NULL);
}
