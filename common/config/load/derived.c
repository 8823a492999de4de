/* Helpers that derive the settings of a preliminary training, which comes before the run's own (pretrain.c,
 * holdout.c). A copy of the user's YAML tree is rewritten, and then turned into settings and checked like any other,
 * so errors point at the lines that the user wrote. */
#include <string.h>

#include "common/config/config.h"

enum status derived_assign(struct arena *a, struct node *root, const char *const *sets, size_t n, struct error *err)
{
    for (size_t i = 0; i < n; i++) {
        struct assignment change;
        TRY(set_parse(a, sets[i], &change, err));
        TRY(set_apply(a, root, &change, err));
    }
    return ST_OK;
}

enum status derived_put_text(struct arena *a, struct node *map, const char *key, const char *text, struct origin at,
                             struct error *err)
{
    struct node *value = text ? node_scalar(a, text, strlen(text), false, at) : NULL;
    return value && node_put(a, map, key, at, value) ? ST_OK : config_no_memory(err);
}

enum status derived_bind(const struct settings *start, const struct node *root, struct settings **out,
                         struct error *err)
{
    struct settings *s = arena_take(start->arena, 1, sizeof *s);
    struct config *tree = arena_take(start->arena, 1, sizeof *tree);
    if (!s || !tree) return config_no_memory(err);
    *s = *start;
    s->tree = tree;
    TRY(bind_settings(s, root, err));
    TRY(check_settings(s, err));
    *out = s;
    return ST_OK;
}
