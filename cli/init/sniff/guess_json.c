/* JSON: what is none of ours, and objects whose members are ids with weights. */
#include <string.h>

#include "cli/init/sniff/guess_layout.h"
#include "common/base/text/jsonin.h"
#include "common/base/text/raw_text.h"
#include "data/raw/raw_names.h"

enum { NAME_BYTES = 1024 };

/* ---- JSON that is not an object a line ---- */

static struct text behind(struct text t, char sign)
{
    t = raw_text_trim(t);
    if (!t.n || t.s[0] != sign) return (struct text){"", 0};
    return raw_text_trim((struct text){t.s + 1, t.n - 1});
}

/* [ and an object, there or on the next line. */
static bool is_array(const struct lines *l)
{
    struct text first = raw_text_trim(l->v[0]), rest = behind(first, '[');
    if (!first.n || first.s[0] != '[') return false;
    if (!rest.n && l->n > 1) rest = raw_text_trim(l->v[1]);
    return rest.n && rest.s[0] == '{';
}

/* { and a member on the next line. */
static bool is_spread(const struct lines *l)
{
    struct text first = raw_text_trim(l->v[0]);
    if (first.n != 1 || first.s[0] != '{' || l->n < 2) return false;
    struct text next = raw_text_trim(l->v[1]);
    return next.n && next.s[0] == '"';
}

enum status guess_refuse_json(const struct lines *l, const char *path, struct error *err)
{
    bool array = is_array(l);
    if (!array && !is_spread(l)) return ST_OK;
    error_set(err, ST_DATA, "%s: is %s; JSON Lines have an object on each line", path,
              array ? "a JSON array" : "JSON whose objects go over several lines");
    return error_hint(err, ST_DATA, "let jq write them so: --command 'jq -c %s {file}'",
                      array ? ".[]" : ".");
}

/* ---- mappings ---- */

struct object {
    size_t rows, members, distinct;
    bool others; /* a member is no number */
};

struct objects {
    struct raw_names names, members; /* with those of the objects around them */
    struct object *v;                /* [names] */
    size_t capacity;
    char name[NAME_BYTES]; /* of what is being read */
};

static enum status add_object(struct objects *o, size_t n, size_t *place,
                              struct error *err)
{
    TRY(raw_names_add(&o->names, (struct text){o->name, n}, place, err));
    if (*place >= o->capacity) {
        size_t capacity = 2 * o->capacity + 16;
        struct object *v = mem_resize(o->v, capacity, sizeof *v);
        if (!v) return mem_error(err, "objects", capacity * sizeof *v);
        memset(v + o->capacity, 0, (capacity - o->capacity) * sizeof *v);
        o->v = v;
        o->capacity = capacity;
    }
    o->v[*place].rows++;
    return ST_OK;
}

static enum status add_member(struct objects *o, size_t place, size_t n,
                              enum jsonin_kind kind, struct error *err)
{
    struct object *object = &o->v[place];
    size_t before = o->members.n, at;
    TRY(raw_names_add(&o->members, (struct text){o->name, n}, &at, err));
    object->members++;
    object->distinct += o->members.n - before;
    object->others |= kind != JSONIN_NUMBER && kind != JSONIN_NULL;
    return ST_OK;
}

/* outer: bytes of the name of the object, 0 for the row itself. */
static enum status look_at_object(struct objects *o, struct jsonin *r, size_t outer,
                                  struct error *err)
{
    struct text key;
    size_t place = 0, from = outer ? outer + 1 : 0;
    if (outer) TRY(add_object(o, outer, &place, err));
    jsonin_object(r);
    while (jsonin_key(r, &key)) {
        size_t n = from + key.n;
        if (n > NAME_BYTES) return ST_OK; /* reading says so */
        if (outer) o->name[outer] = '.';
        memcpy(o->name + from, key.s, key.n);
        enum jsonin_kind kind = jsonin_peek(r);
        if (outer) TRY(add_member(o, place, n, kind, err));
        if (kind == JSONIN_OBJECT && n)
            TRY(look_at_object(o, r, n, err));
        else
            jsonin_skip(r);
    }
    return ST_OK;
}

/* Rows have few of many members, all of them numbers. */
static bool is_mapping(const struct object *o)
{
    enum { FEWEST = 8 };
    return !o->others && o->distinct >= FEWEST && o->distinct * o->rows > 2 * o->members;
}

/* A label reads a member: they are columns. */
static bool is_asked(struct guess *g, const struct guess_request *q, const char *name)
{
    const char *member = guess_print(g, "%s.", name);
    for (size_t i = 0; member && i < q->labels.n; i++)
        if (strstr(q->labels.v[i], member)) return true;
    return false;
}

static enum status want_mappings(struct guess *g, struct source_cfg *source,
                                 const struct guess_request *q, const struct objects *o,
                                 struct error *err)
{
    struct feature_cfg *f = arena_take(g->arena, 1, sizeof *f);
    const char **names = arena_take(g->arena, o->names.n + 1, sizeof *names);
    if (!f || !names) return guess_no_memory(err);
    *f = (struct feature_cfg){.names = {.v = names}, .weight_split = ":"};
    for (size_t i = 0; i < o->names.n; i++) {
        if (!is_mapping(&o->v[i]) || is_asked(g, q, o->names.v[i])) continue;
        names[f->names.n] = arena_strdup(g->arena, o->names.v[i]);
        if (!names[f->names.n++]) return guess_no_memory(err);
    }
    source->features = f;
    source->n_features = 1;
    return ST_OK;
}

enum status guess_mappings(struct guess *g, struct source_cfg *source, struct lines *l,
                           const struct guess_request *q, struct error *err)
{
    struct objects *o = mem_zeroed(1, sizeof *o);
    if (!o) return mem_error(err, "objects", sizeof *o);
    enum status st = raw_names_init(&o->names, err);
    if (st == ST_OK) st = raw_names_init(&o->members, err);
    for (size_t i = 0; st == ST_OK && i < l->n; i++) {
        struct jsonin r;
        char *text = l->text + (l->v[i].s - l->text);
        text[l->v[i].n] = '\0'; /* a line end */
        jsonin_open(&r, text, l->v[i].n);
        if (jsonin_peek(&r) == JSONIN_OBJECT) st = look_at_object(o, &r, 0, err);
    }
    if (st == ST_OK) st = want_mappings(g, source, q, o, err);
    raw_names_close(&o->names);
    raw_names_close(&o->members);
    mem_free(o->v);
    mem_free(o);
    return st;
}
