/* Inspects JSON files: rejects those that are not JSON Lines, and finds the objects that
 * map ids to weights. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/containers/array.h"
#include "common/base/containers/sets.h"
#include "common/base/text/jsonin.h"
#include "common/base/text/raw_text.h"

enum { NAME_BYTES = 1024 };

/* ---- JSON that is not an object a line ---- */

/* The text after the leading character `sign`; empty if the text does not begin with
 * it. */
static struct text after(struct text t, char sign)
{
    t = raw_text_trim(t);
    if (!t.n || t.s[0] != sign) return (struct text){"", 0};
    return raw_text_trim((struct text){t.s + 1, t.n - 1});
}

/* Whether the file begins with [ and an object or array, or has an array on each line. */
static bool is_array(const struct first_lines *l)
{
    struct text first = raw_text_trim(l->v[0]), rest = after(first, '[');
    if (!first.n || first.s[0] != '[') return false;
    if (!rest.n && l->n > 1) rest = raw_text_trim(l->v[1]);
    bool is_one_row = l->n > 1 && after(l->v[1], '[').n && memchr(first.s, ']', first.n) == first.s + first.n - 1;
    return rest.n && (rest.s[0] == '{' || rest.s[0] == '[' || is_one_row);
}

/* Whether the file begins with a lone { and a member on the next line. */
static bool is_pretty_printed(const struct first_lines *l)
{
    struct text first = raw_text_trim(l->v[0]);
    if (first.n != 1 || first.s[0] != '{' || l->n < 2) return false;
    struct text next = raw_text_trim(l->v[1]);
    return next.n && next.s[0] == '"';
}

enum status guess_refuse_json(const struct first_lines *l, const char *path, struct error *err)
{
    bool array = is_array(l);
    if (l->n == 1 && after(l->v[0], '{').n && memmem(l->v[0].s, l->v[0].n, "[{", 2))
        return error_set(err, ST_DATA,
                         "%s: the file is one object around a JSON array; expected JSON Lines, "
                         "so add --command 'jq -c .MEMBER[] {file}'",
                         path);
    if (!array && !is_pretty_printed(l)) return ST_OK;
    error_set(err, ST_DATA, "%s: the file is %s; expected JSON Lines, with one object per line", path,
              array ? "a JSON array" : "JSON with objects that span several lines");
    return error_hint(err, ST_DATA, "convert it with jq by adding --command 'jq -c %s {file}'", array ? ".[]" : ".");
}

/* ---- objects that map ids to weights ---- */

/* Counts for one nested object, over all inspected rows. */
struct object_counts {
    size_t rows, members, distinct; /* occurrences; their members; distinct member names */
    bool non_numeric;               /* some member is not a number */
};

struct json_objects {
    struct text_set names, members; /* dotted paths (outer.inner) of the objects, and of their members */
    struct object_counts *v;        /* [names.n] */
    size_t capacity;
    char name[NAME_BYTES]; /* the path that is being read */
};

static enum status add_object(struct json_objects *o, size_t n, size_t *index, struct error *err)
{
    size_t before = o->names.n;
    TRY(ARRAY_NEED(o->v, o->capacity, before + 1, "JSON objects", err));
    *index = text_set_add(&o->names, (struct text){o->name, n});
    if (*index == SET_NONE) return mem_error(err, "JSON objects", n);
    if (*index == before) o->v[before] = (struct object_counts){0};
    o->v[*index].rows++;
    return ST_OK;
}

static enum status add_member(struct json_objects *o, size_t index, size_t n, enum jsonin_kind kind, struct error *err)
{
    struct object_counts *object = &o->v[index];
    size_t before = o->members.n;
    if (text_set_add(&o->members, (struct text){o->name, n}) == SET_NONE) return mem_error(err, "JSON members", n);
    object->members++;
    object->distinct += o->members.n - before;
    object->non_numeric |= kind != JSONIN_NUMBER && kind != JSONIN_NULL;
    return ST_OK;
}

/* Counts the object at r and those nested in it. `outer` is the length of its path in
 * o->name, or 0 for the row itself. */
static enum status count_object(struct json_objects *o, struct jsonin *r, size_t outer, struct error *err)
{
    struct text key;
    size_t index = 0, from = outer ? outer + 1 : 0;
    if (outer) TRY(add_object(o, outer, &index, err));
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        size_t n = from + key.n;
        if (n > NAME_BYTES) return ST_OK; /* The reader reports this row. */
        if (outer) o->name[outer] = '.';
        memcpy(o->name + from, key.s, key.n);
        enum jsonin_kind kind = jsonin_peek(r);
        if (outer) TRY(add_member(o, index, n, kind, err));
        if (kind == JSONIN_OBJECT && n)
            TRY(count_object(o, r, n, err));
        else
            jsonin_skip(r);
    }
    return ST_OK;
}

/* Whether an object maps ids to weights: all members are numbers, and a row has only a few of the many names that
 * occur. */
static bool is_mapping(const struct object_counts *o)
{
    enum { FEWEST = 8 };
    return !o->non_numeric && o->distinct >= FEWEST && o->distinct * o->rows > 2 * o->members;
}

/* Whether a label reads a member of the object, whose members must then stay columns. */
static bool is_read_by_label(struct guess *g, const struct guess_request *q, const char *name)
{
    const char *member = guess_print(g, "%s.", name);
    for (size_t i = 0; i < q->labels.n; i++)
        if (strstr(q->labels.v[i], member)) return true;
    return false;
}

static enum status list_mappings(struct guess *g, struct source_cfg *source, const struct guess_request *q,
                                 const struct json_objects *o, struct error *err)
{
    struct feature_cfg *f = arena_take(g->arena, 1, sizeof *f);
    const char **names = arena_take(g->arena, o->names.n + 1, sizeof *names);
    if (!f || !names) return guess_no_memory(err);
    *f = (struct feature_cfg){.names = {.v = names}, .weight_split = ":"};
    for (size_t i = 0; i < o->names.n; i++) {
        struct text t = text_set_get(&o->names, i);
        const char *name = guess_print(g, "%.*s", (int)t.n, t.s);
        if (is_mapping(&o->v[i]) && !is_read_by_label(g, q, name)) names[f->names.n++] = name;
    }
    source->features = f;
    source->n_features = 1;
    return ST_OK;
}

enum status guess_mappings(struct guess *g, struct source_cfg *source, struct first_lines *l,
                           const struct guess_request *q, struct error *err)
{
    struct json_objects *o = &(struct json_objects){0};
    enum status st = ST_OK;
    for (size_t i = 0; st == ST_OK && i < l->n; i++) {
        struct jsonin r;
        char *text = l->text.text + (l->v[i].s - l->text.text);
        text[l->v[i].n] = '\0'; /* replaces the newline */
        jsonin_open(&r, text, l->v[i].n);
        if (jsonin_peek(&r) == JSONIN_OBJECT) st = count_object(o, &r, 0, err);
    }
    if (st == ST_OK) st = list_mappings(g, source, q, o, err);
    text_set_close(&o->names);
    text_set_close(&o->members);
    mem_free(o->v);
    return st;
}
