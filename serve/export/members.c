#include "serve/export/members.h"

#include "common/base/mem.h"

void members_set(struct header_members *h, const char *key, json_t *value)
{
    if (json_object_set_new(h->object, key, value)) h->failed = true;
}

json_t *members_list(struct header_members *h, const char *key)
{
    if (!json_object_get(h->object, key)) members_set(h, key, json_array());
    return json_object_get(h->object, key);
}

void members_append(struct header_members *h, json_t *list, json_t *item)
{
    if (json_array_append_new(list, item)) h->failed = true;
}

void members_add(struct header_members *h, const char *key, json_t *item)
{
    members_append(h, members_list(h, key), item);
}

json_t *members_count(uint64_t n)
{
    return n <= INT64_MAX ? json_integer((json_int_t)n) : NULL;
}

json_t *members_column(const char *name, int owner)
{
    return json_pack("[s, i]", name, owner < 0 ? -1 : owner);
}

enum status members_print(struct header_members *h, char **out, struct error *err)
{
    const size_t n = h->failed ? 0 : json_dumpb(h->object, NULL, 0, JSON_EMBED);
    char *text = n ? mem_zeroed(n + 1, 1) : NULL;
    const bool is_whole = text && json_dumpb(h->object, text, n, JSON_EMBED) == n;
    json_decref(h->object);
    if (!is_whole) {
        mem_free(text);
        return error_set(err, ST_NOMEM,
                         "the bundle's header cannot be written: memory is short, or a column's name is not UTF-8");
    }
    *out = text;
    return ST_OK;
}
