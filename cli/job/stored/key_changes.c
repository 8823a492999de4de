#include "cli/job/stored/key_changes.h"

#include <string.h>

#include "common/config/config.h"
#include "common/config/tree/flow.h"

void key_changes_add(struct key_changes *c, const char *const *sets, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char **place = CONFIG_PUSH(c->arena, c->v, c->n, c->capacity);
        if (place) *place = sets[i];
        c->failed |= !place || !sets[i];
    }
}

void key_changes_put(struct key_changes *c, const char *key, const char *json)
{
    const char *set = key && json ? arena_printf(c->arena, "%s=%s", key, json) : NULL;
    key_changes_add(c, &set, 1);
}

/* Appends the text in quotes. A configuration takes ${ for a variable, so these two characters become $${. */
static void quote(struct buffer *out, const char *text)
{
    struct buffer literal = {0};
    for (const char *at = text; at && *at; at++) {
        if (at[0] == '$' && at[1] == '{') buffer_puts(&literal, "$");
        buffer_add(&literal, at, 1);
    }
    flow_put_string(out, literal.n ? literal.text : "");
    out->failed |= literal.failed || !text;
    buffer_close(&literal);
}

static void put_and_close(struct key_changes *c, const char *key, struct buffer *json)
{
    key_changes_put(c, key, json->failed ? NULL : json->text);
    buffer_close(json);
}

void key_changes_put_text(struct key_changes *c, const char *key, const char *text)
{
    struct buffer json = {0};
    quote(&json, text);
    put_and_close(c, key, &json);
}

void key_changes_put_texts(struct key_changes *c, const char *key, const char *const *texts, size_t n)
{
    struct buffer json = {0};
    buffer_puts(&json, "[");
    for (size_t i = 0; i < n; i++) {
        if (i) buffer_puts(&json, ", ");
        quote(&json, texts[i]);
    }
    buffer_puts(&json, "]");
    put_and_close(c, key, &json);
}

static enum status check_memory(const struct key_changes *c, struct error *err)
{
    return c->failed ? config_no_memory(err) : arena_status(c->arena, "command line", err);
}

enum status key_changes_use(const struct key_changes *c, struct common_args *args, struct error *err)
{
    TRY(check_memory(c, err));
    args->sets = c->v;
    args->n_sets = c->n;
    return ST_OK;
}

enum status key_changes_load(const struct key_changes *c, const char *file, struct settings **out, struct error *err)
{
    TRY(check_memory(c, err));
    return settings_load(file, c->v, c->n, out, err);
}

const char *key_changes_typed(const struct common_args *args, const char *key)
{
    const size_t n = strlen(key);
    for (size_t i = args->n_sets; i--;)
        if (!strncmp(args->sets[i], key, n) && args->sets[i][n] == '=') return args->sets[i] + n + 1;
    return NULL;
}

const char *key_changes_typed_scalar(struct arena *arena, const struct common_args *args, const char *key)
{
    const char *text = key ? key_changes_typed(args, key) : NULL;
    const char *set = text ? arena_printf(arena, "%s=%s", key, text) : NULL;
    struct assignment a;
    if (!set || set_parse(arena, set, &a, &(struct error){0}) != ST_OK) return NULL;
    return a.value->kind == NODE_SCALAR ? a.value->text : NULL;
}

const char *key_changes_unpublish(const struct settings *old, const struct common_args *typed, struct key_changes *keys)
{
    const char *section = key_changes_typed(typed, "follow");
    if (!old->follow.publish) return NULL;
    key_changes_put(keys, "follow.publish", "null");
    const bool is_typed = key_changes_typed(typed, "follow.publish") || (section && strstr(section, "publish"));
    return is_typed ? NULL : old->follow.publish;
}
