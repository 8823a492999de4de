/* Three walks over a table of fields: writing, reading and copying. Whatever is written can be
 * read back. A struct whose only field has no key stands for that field's value. */
#include "common/store/codec.h"

#include <assert.h>
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text/raw_text.h"

const struct codec TEXT_CODEC = CODEC(const char *, {.type = FIELD_TYPE_TEXT});
const struct codec COUNT_CODEC = CODEC(uint64_t, {.type = FIELD_TYPE_COUNT});

/* A pointer member, whatever it points to. */
typedef char *__attribute__((may_alias)) pointer;
#define AT(type, base, offset) (*(type *)((char *)(base) + (offset)))
#define END(c) ((c)->fields + (c)->n_fields)

/* ---- writing; the functions give NULL or false when memory is short ---- */

static bool is_left_out(const struct codec_field *f, const char *base)
{
    if (f->presence == OPTIONAL_NAN) return isnan(AT(double, base, f->offset));
    switch (f->type) {
    case FIELD_TYPE_REAL:
        return AT(double, base, f->offset) == 0;
    case FIELD_TYPE_FLAG:
        return !AT(bool, base, f->offset);
    case FIELD_TYPE_TEXT:
        return !AT(pointer, base, f->offset);
    case FIELD_TYPE_LIST:
    case FIELD_TYPE_MAP:
        return !AT(size_t, base, f->second);
    case FIELD_TYPE_OBJECT:
        for (const struct codec_field *g = f->of->fields; g < END(f->of); g++)
            if (!is_left_out(g, base + f->offset)) return false;
        return true;
    case FIELD_TYPE_CHOICE:
        return false;
    default:
        return !AT(uint64_t, base, f->offset);
    }
}

json_t *codec_text(const char *text)
{
    char *valid = mem_strdup(text ? text : "");
    if (!valid) return NULL;
    for (struct text rest = raw_text_of(valid); rest.n;) {
        size_t n = raw_text_character(rest);
        if (!n) valid[rest.s - valid] = '?', n = 1;
        rest = (struct text){rest.s + n, rest.n - n};
    }
    json_t *json = json_string(valid);
    mem_free(valid);
    return json;
}

static json_t *write_struct(const struct codec *c, const char *base);
static json_t *write_field(const struct codec_field *f, const char *base);

static json_t *write_elements(const struct codec_field *f, const char *v, size_t n)
{
    json_t *all = f->type == FIELD_TYPE_MAP ? json_object() : json_array();
    for (size_t i = 0; all && i < n; i++, v += f->of->size) {
        const struct codec_field *pair = f->of->fields;
        if (f->type == FIELD_TYPE_MAP
                ? !json_object_set_new(all, AT(pointer, v, pair[0].offset), write_field(&pair[1], v))
                : !json_array_append_new(all, write_struct(f->of, v)))
            continue;
        json_decref(all);
        all = NULL;
    }
    return all;
}

static json_t *write_field(const struct codec_field *f, const char *base)
{
    const char *at = base + f->offset;
    switch (f->type) {
    case FIELD_TYPE_COUNT:
        return json_integer(AT(int64_t, at, 0) < 0 ? INT64_MAX : AT(int64_t, at, 0));
    case FIELD_TYPE_INTEGER:
        return json_integer(AT(int64_t, at, 0));
    case FIELD_TYPE_REAL:
        if (isnan(AT(double, at, 0))) return json_null();
        return json_real(fmax(-DBL_MAX, fmin(AT(double, at, 0), DBL_MAX)));
    case FIELD_TYPE_FLAG:
        return json_boolean(AT(bool, at, 0));
    case FIELD_TYPE_TEXT:
        return codec_text(AT(pointer, at, 0));
    case FIELD_TYPE_HASH:
        return json_sprintf("%016" PRIx64, AT(uint64_t, at, 0));
    case FIELD_TYPE_OBJECT:
        return write_struct(f->of, at);
    case FIELD_TYPE_CHOICE:
        return json_string(f->variants[AT(unsigned, at, 0)].name);
    default:
        return write_elements(f, AT(pointer, at, 0), AT(size_t, base, f->second));
    }
}

/* Returns the codec of the variant that a tagged union holds, or NULL if that has no members. */
static const struct codec *chosen(const struct codec_field *f, const char *base)
{
    if (f->type != FIELD_TYPE_CHOICE) return NULL;
    return f->variants[AT(unsigned, base, f->offset)].of;
}

static bool write_members(const struct codec *c, const char *base, json_t *object)
{
    for (const struct codec_field *f = c->fields; f < END(c); f++) {
        if (f->presence != REQUIRED && is_left_out(f, base)) continue;
        if (json_object_set_new(object, f->key, write_field(f, base))) return false;
        const struct codec *variant = chosen(f, base);
        if (variant && !write_members(variant, base + f->second, object)) return false;
    }
    return true;
}

static json_t *write_struct(const struct codec *c, const char *base)
{
    if (!c->fields[0].key) return write_field(c->fields, base);
    json_t *object = json_object();
    if (object && write_members(c, base, object)) return object;
    json_decref(object);
    return NULL;
}

enum status codec_to_json(const struct codec *c, const void *value, json_t **out, struct error *err)
{
    *out = write_struct(c, value);
    return *out ? ST_OK : mem_error(err, "writing JSON", c->size);
}

static int add_bytes(const char *bytes, size_t n, void *buffer)
{
    buffer_add(buffer, bytes, n);
    return 0;
}

enum status codec_print(const struct codec *c, const void *value, struct buffer *out, struct error *err)
{
    json_t *json;
    TRY(codec_to_json(c, value, &json, err));
    int failed = json_dump_callback(json, add_bytes, out, JSON_COMPACT);
    json_decref(json);
    return failed || out->failed ? mem_error(err, "writing JSON", out->n) : ST_OK;
}

/* ---- reading, into zeroed structs whose texts are borrowed from the JSON ---- */

static enum status read_struct(const struct codec *c, json_t *json, char *base, struct arena *arena, struct error *err);
static enum status read_field(const struct codec_field *f, json_t *json, char *base, struct arena *arena,
                              struct error *err);

/* Names the kind of JSON value that a field of this type needs, for a message. NULL if `json` is of that kind. */
static const char *expectation(enum field_type type, const json_t *json)
{
    const char *text = json_string_value(json);
    switch (type) {
    case FIELD_TYPE_COUNT:
        return json_is_integer(json) && json_integer_value(json) >= 0 ? NULL : "a count";
    case FIELD_TYPE_INTEGER:
        return json_is_integer(json) ? NULL : "a whole number";
    case FIELD_TYPE_REAL:
        return json_is_number(json) || json_is_null(json) ? NULL : "a number";
    case FIELD_TYPE_FLAG:
        return json_is_boolean(json) ? NULL : "true or false";
    case FIELD_TYPE_HASH:
        return text && strspn(text, "0123456789abcdef") == 16 && !text[16] ? NULL : "a hash";
    case FIELD_TYPE_LIST:
        return json_is_array(json) ? NULL : "an array";
    case FIELD_TYPE_OBJECT:
    case FIELD_TYPE_MAP:
        return json_is_object(json) ? NULL : "an object";
    default:
        return text ? NULL : "a text";
    }
}

static enum status read_elements(const struct codec_field *f, json_t *json, char *base, struct arena *arena,
                                 struct error *err)
{
    size_t n = json_array_size(json) + json_object_size(json);
    char *v = n ? arena_take(arena, n, f->of->size) : NULL;
    if (n && !v) return mem_error(err, "reading JSON", n * f->of->size);
    AT(pointer, base, f->offset) = v;
    AT(size_t, base, f->second) = n;
    if (!n) return ST_OK;
    for (size_t i = 0; i < json_array_size(json); i++, v += f->of->size)
        TRY(read_struct(f->of, json_array_get(json, i), v, arena, err));
    for (void *i = json_object_iter(json); i; i = json_object_iter_next(json, i)) {
        const struct codec_field *pair = f->of->fields;
        assert(v && f->of->n_fields == 2 && pair[0].type == FIELD_TYPE_TEXT);
        AT(pointer, v, pair[0].offset) = (char *)json_object_iter_key(i);
        TRY(read_field(&pair[1], json_object_iter_value(i), v, arena, err));
        v += f->of->size;
    }
    return ST_OK;
}

static enum status read_choice(const struct codec_field *f, const char *name, unsigned *out, struct error *err)
{
    for (*out = 0; f->variants[*out].name; ++*out)
        if (!strcmp(f->variants[*out].name, name)) return ST_OK;
    return error_set(err, ST_DATA, "'%.40s' is unknown to this release", name);
}

static enum status read_field(const struct codec_field *f, json_t *json, char *base, struct arena *arena,
                              struct error *err)
{
    char *at = base + f->offset;
    const char *expected = expectation(f->type, json);
    if (expected) return error_set(err, ST_DATA, "expected %s", expected);
    switch (f->type) {
    case FIELD_TYPE_COUNT:
    case FIELD_TYPE_INTEGER:
        AT(int64_t, at, 0) = json_integer_value(json);
        return ST_OK;
    case FIELD_TYPE_REAL:
        AT(double, at, 0) = json_is_null(json) ? NAN : json_number_value(json);
        return ST_OK;
    case FIELD_TYPE_FLAG:
        AT(bool, at, 0) = json_is_true(json);
        return ST_OK;
    case FIELD_TYPE_TEXT:
        AT(pointer, at, 0) = (char *)json_string_value(json);
        return ST_OK;
    case FIELD_TYPE_HASH:
        AT(uint64_t, at, 0) = strtoull(json_string_value(json), NULL, 16);
        return ST_OK;
    case FIELD_TYPE_OBJECT:
        return read_struct(f->of, json, at, arena, err);
    case FIELD_TYPE_CHOICE:
        return read_choice(f, json_string_value(json), (unsigned *)at, err);
    default:
        return read_elements(f, json, base, arena, err);
    }
}

static enum status read_struct(const struct codec *c, json_t *json, char *base, struct arena *arena, struct error *err)
{
    if (!c->fields[0].key) return read_field(c->fields, json, base, arena, err);
    if (!json_is_object(json)) return error_set(err, ST_DATA, "expected an object");
    for (const struct codec_field *f = c->fields; f < END(c); f++) {
        json_t *value = json_object_get(json, f->key);
        if (!value && f->presence == REQUIRED) return error_set(err, ST_DATA, "'%s' is missing", f->key);
        if (!value && f->presence == OPTIONAL_NAN) AT(double, base, f->offset) = NAN;
        enum status st = value ? read_field(f, value, base, arena, err) : ST_OK;
        if (st != ST_OK) return error_wrap(err, st, "'%s'", f->key);
        const struct codec *variant = chosen(f, base);
        if (variant) TRY(read_struct(variant, json, base + f->second, arena, err));
    }
    return ST_OK;
}

enum status codec_parse(const struct codec *c, struct text json, void *out, struct error *err)
{
    json_error_t why;
    json_t *tree = json_loadb(json.n ? json.s : "", json.n, 0, &why);
    if (!tree && json_error_code(&why) == json_error_out_of_memory) return mem_error(err, "reading JSON", json.n);
    if (!tree) return error_set(err, ST_DATA, "it is not JSON");
    struct arena arena = {0};
    void *value = arena_take(&arena, 1, c->size), *copy = NULL;
    enum status st = value ? read_struct(c, tree, value, &arena, err) : ST_OK;
    if (value && st == ST_OK) copy = codec_clone(c, value);
    arena_close(&arena);
    json_decref(tree);
    memcpy(out, &copy, sizeof copy);
    return st != ST_OK || copy ? st : mem_error(err, "reading JSON", json.n);
}

/* ---- copying ---- */

/* The memory of a deep copy. A value is walked twice: without memory to measure it, and then to fill that memory. */
struct block {
    char *memory;
    size_t used;
};

static char *place(struct block *b, const void *from, size_t bytes)
{
    char *to = b->memory ? memcpy(b->memory + b->used, from, bytes) : NULL;
    b->used += (bytes + 7) / 8 * 8;
    return to;
}

/* Copies all that `from` points to into the block. `to` is a shallow copy of `from`, or NULL while measuring. */
static void deepen(const struct codec *c, const char *from, char *to, struct block *b)
{
    for (const struct codec_field *f = c->fields; f < END(c); f++) {
        const struct codec *inner = f->type == FIELD_TYPE_OBJECT ? f->of : chosen(f, from);
        if (inner) {
            size_t offset = f->type == FIELD_TYPE_OBJECT ? f->offset : f->second;
            deepen(inner, from + offset, to ? to + offset : NULL, b);
        } else if (f->type == FIELD_TYPE_TEXT) {
            const char *text = AT(pointer, from, f->offset);
            char *copy = text ? place(b, text, strlen(text) + 1) : NULL;
            if (to) AT(pointer, to, f->offset) = copy;
        } else if (f->type == FIELD_TYPE_LIST || f->type == FIELD_TYPE_MAP) {
            const char *v = AT(pointer, from, f->offset);
            size_t size = f->of->size, n = AT(size_t, from, f->second);
            char *copy = n ? place(b, v, n * size) : NULL;
            if (to) AT(pointer, to, f->offset) = copy;
            for (size_t i = 0; i < n; i++) deepen(f->of, v + i * size, copy ? copy + i * size : NULL, b);
        }
    }
}

static void *copy_value(const struct codec *c, const void *value, struct arena *arena)
{
    struct block b = {0};
    deepen(c, value, place(&b, value, c->size), &b);
    b = (struct block){.memory = arena ? arena_take(arena, 1, b.used) : mem_alloc(b.used)};
    if (b.memory) deepen(c, value, place(&b, value, c->size), &b);
    return b.memory;
}

void *codec_clone(const struct codec *c, const void *value)
{
    return copy_value(c, value, NULL);
}

void *codec_keep(const struct codec *c, const void *value, struct arena *arena)
{
    return copy_value(c, value, arena);
}
