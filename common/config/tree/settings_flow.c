/* Writes and reads settings as one line of flow-style YAML. Bundles store
 * this form, which the scoring library can parse without libfyaml. */
#include "common/base/containers/buffer.h"
#include "common/config/config.h"
#include "common/config/tree/flow.h"
#include "common/upgrade/config.h"

enum status settings_print_flow(const struct settings *s, char **out, struct error *err)
{
    struct buffer b = {0};
    flow_put(&b, s->tree->root);
    return buffer_take(&b, out, err);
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
