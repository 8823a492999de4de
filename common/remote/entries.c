#include "common/remote/entries.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/text/jsonin.h"

static bool is(struct text t, const char *word)
{
    return t.n == strlen(word) && !memcmp(t.s, word, t.n);
}

/* Parses a time of RFC 3339 into seconds. A listing may give fractions of a second where a stat gives none, so they
 * are dropped. */
static int64_t seconds_of(struct text t)
{
    char text[64];
    struct tm when = {0}, zone = {0};
    snprintf(text, sizeof text, "%.*s", (int)(t.n < sizeof text ? t.n : 0), t.s);
    const char *rest = strptime(text, "%Y-%m-%dT%T", &when);
    if (!rest) return 0;
    if (!strptime(rest + strspn(rest, ".0123456789"), "%z", &zone)) zone.tm_gmtoff = 0;
    return timegm(&when) - zone.tm_gmtoff;
}

/* Returns the nanoseconds of a time of RFC 3339. */
static uint64_t fraction_of(struct text t)
{
    const char *end = t.s + t.n, *dot = memchr(t.s, '.', t.n);
    uint64_t nanoseconds = 0, unit = 1000000000;
    for (const char *c = dot ? dot + 1 : end; c < end && isdigit((unsigned char)*c); c++)
        nanoseconds += (uint64_t)(*c - '0') * (unit /= 10);
    return nanoseconds;
}

static uint64_t read_tag(struct jsonin *r)
{
    struct text name, value;
    uint64_t tag = 0;
    jsonin_object(r);
    while (jsonin_key(r, &name))
        if (jsonin_string(r, &value) && value.n) tag ^= hash_bytes(value.s, value.n, 0);
    return tag;
}

/* Parses one entry of a listing into *e, and returns its path. */
static struct text read_entry(struct jsonin *r, enum remote_tags tags, struct remote_entry *e)
{
    struct text key, path = {"", 0}, time;
    struct jsonin_number size;
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        if (is(key, "Path")) {
            jsonin_string(r, &path);
        } else if (is(key, "IsDir")) {
            jsonin_bool(r, &e->is_folder);
        } else if (is(key, "Size")) {
            if (jsonin_number(r, &size) && size.whole && size.fits && size.integer > 0)
                e->info.bytes = (uint64_t)size.integer;
        } else if (is(key, "ModTime")) {
            if (!jsonin_string(r, &time)) continue;
            e->info.modified = seconds_of(time);
            if (tags == TAGS_OF_TIMES) e->info.tag = fraction_of(time);
        } else if (is(key, "Hashes")) {
            e->info.tag = read_tag(r);
        } else {
            jsonin_skip(r);
        }
    }
    if (e->is_folder) e->info = (struct remote_info){0};
    return path;
}

/* Parses one object or folder from rclone's JSON listing, and appends it to `out`, without the first `skipped` bytes
 * of its path. Returns false if memory is short. */
static bool add_entry(struct jsonin *r, size_t skipped, enum remote_tags tags, struct remote_listing *out)
{
    struct remote_entry e = {0};
    const struct text path = read_entry(r, tags, &e);
    if (r->why || path.n <= skipped) return true;
    e.name = arena_strndup(&out->arena, path.s + skipped, path.n - skipped);
    struct remote_entry *slot = e.name ? ARRAY_PUSH(out->v, out->n, out->capacity) : NULL;
    if (slot) *slot = e;
    return slot;
}

static int by_name(const void *a, const void *b)
{
    const struct remote_entry *x = a, *y = b;
    const int order = strcmp(x->name, y->name);
    return order ? order : x->is_folder - y->is_folder;
}

enum status remote_parse_entries(struct buffer *json, const char *folder, enum remote_tags tags,
                                 struct remote_listing *out, struct error *err)
{
    const size_t skipped = *folder ? strlen(folder) + 1 : 0;
    char nothing[] = "";
    struct jsonin r;
    struct text key;
    bool has_memory = true;
    jsonin_open(&r, json->text ? json->text : nothing, json->n);
    jsonin_object(&r);
    while (has_memory && jsonin_key(&r, &key)) {
        if (jsonin_passed_null(&r)) continue;
        if (is(key, "item"))
            has_memory = add_entry(&r, skipped, tags, out);
        else if (is(key, "list") && jsonin_array(&r))
            while (has_memory && jsonin_item(&r)) has_memory = add_entry(&r, skipped, tags, out);
        else
            jsonin_skip(&r);
    }
    if (!has_memory) return mem_error(err, "a listing", out->n * sizeof *out->v);
    if (!jsonin_end(&r)) return error_set(err, ST_IO, "the answer of rclone cannot be read: %s", r.why);
    if (out->n) qsort(out->v, out->n, sizeof *out->v, by_name);
    return ST_OK;
}

bool remote_is_json(const struct buffer *answer)
{
    return answer->n && answer->text[0] == '{';
}

const char *remote_parse_error(struct buffer *json)
{
    struct jsonin r;
    struct text key, message;
    if (!json->n) return "the request failed";
    /* rclone reports most failures as JSON, but one in the middle of sending an object as plain text. */
    if (!remote_is_json(json)) return json->text;
    jsonin_open(&r, json->text, json->n);
    jsonin_object(&r);
    while (jsonin_key(&r, &key)) {
        if (!is(key, "error") || !jsonin_string(&r, &message)) {
            jsonin_skip(&r);
            continue;
        }
        json->text[(size_t)(message.s - json->text) + message.n] = '\0';
        return message.s;
    }
    return "the request failed";
}
