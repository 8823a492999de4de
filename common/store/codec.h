/* Reads, writes and copies C structs as JSON, from a table with a row for each member:
 *
 *   struct point { uint64_t id; double x; const char *label; };
 *   static const struct codec POINT = CODEC(struct point,
 *       FIELD(struct point, id, REQUIRED),
 *       FIELD(struct point, x, REQUIRED),
 *       FIELD(struct point, label, OPTIONAL));
 *
 * A key is the name of its member, and its JSON type follows from the member's C type, so neither
 * can be got wrong. Unknown keys are ignored, so that a later release may add optional ones. */
#ifndef MTPS_STORE_CODEC_H
#define MTPS_STORE_CODEC_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/containers/buffer.h"
#include "common/base/mem.h"
#include "common/base/text/text.h"

enum field_presence {
    REQUIRED,
    OPTIONAL,    /* the field is left out if it is zero, false, NULL or empty, and is then read as such */
    OPTIONAL_NAN /* a double that is left out if it is NaN, and read as that */
};

enum field_type {
    FIELD_TYPE_COUNT, /* uint64_t up to INT64_MAX */
    FIELD_TYPE_INTEGER,
    FIELD_TYPE_REAL, /* NaN is null, and an infinity becomes the largest number */
    FIELD_TYPE_FLAG,
    FIELD_TYPE_TEXT, /* bytes that are not UTF-8 become '?' */
    FIELD_TYPE_HASH,
    FIELD_TYPE_OBJECT,
    FIELD_TYPE_LIST,
    FIELD_TYPE_MAP,
    FIELD_TYPE_CHOICE
};

struct codec_field {
    const char *key;
    enum field_type type;
    enum field_presence presence;
    size_t offset;
    size_t second; /* the offset of a list's length, or of the union of a FIELD_CHOICE */
    const struct codec *of;
    const struct codec_variant *variants;
};

struct codec {
    size_t size;
    const struct codec_field *fields;
    size_t n_fields;
};

/* One variant of a tagged union (FIELD_CHOICE). A table of them is indexed by the enum of the tag, and ends with a
 * zeroed one. */
struct codec_variant {
    const char *name;
    const struct codec *of; /* NULL: the variant has no members */
};

// clang-format off
#define CODEC(S, ...) {sizeof(S), (const struct codec_field[]){__VA_ARGS__}, \
    sizeof((const struct codec_field[]){__VA_ARGS__}) / sizeof(struct codec_field)}

/* Describes a member that is a uint64_t, int64_t, double, bool or const char *. */
#define FIELD(S, m, p) FIELD_NAMED(#m, S, m, p)
#define FIELD_NAMED(name, S, m, p) {.key = name, .presence = p, .offset = offsetof(S, m), \
    .type = _Generic(((S *)0)->m, uint64_t: FIELD_TYPE_COUNT, int64_t: FIELD_TYPE_INTEGER, \
                     double: FIELD_TYPE_REAL, bool: FIELD_TYPE_FLAG, const char *: FIELD_TYPE_TEXT)}
/* Describes a uint64_t member that is written as 16 hexadecimal digits. */
#define FIELD_HASH(S, m, p) {.key = #m, .presence = p, .offset = offsetof(S, m), \
    .type = _Generic(((S *)0)->m, uint64_t: FIELD_TYPE_HASH)}
/* Describes a member that is a struct. */
#define FIELD_OBJECT(S, m, codec, p) {.key = #m, .type = FIELD_TYPE_OBJECT, .presence = p, \
    .offset = offsetof(S, m), .of = &(codec)}
/* Describes a list that is written as an array: a struct with the members `v` (the elements) and `n` (a size_t). */
#define FIELD_LIST(S, m, codec, p) {.key = #m, .type = FIELD_TYPE_LIST, .presence = p, \
    .offset = offsetof(S, m.v), .second = offsetof(S, m.n), .of = &(codec)}
/* Describes a list that is written as a JSON object. The elements have two fields: a text, which is the key, and its
 * value. */
#define FIELD_MAP(S, m, codec, p) {.key = #m, .type = FIELD_TYPE_MAP, .presence = p, \
    .offset = offsetof(S, m.v), .second = offsetof(S, m.n), .of = &(codec)}
/* Describes a tagged union in the struct S. The enum `m` is the tag, and is written as the name of its variant in
 * `table`. `u` is any member of the union. The variant's fields are written into the same JSON object as the other
 * fields of S. */
#define FIELD_CHOICE(S, m, u, table) {.key = #m, .type = FIELD_TYPE_CHOICE, \
    .offset = offsetof(S, m), .second = offsetof(S, u), .variants = (table)}
// clang-format on

/* Lists of plain values, and the codecs of their elements. */
struct text_list {
    const char **v;
    size_t n;
};
struct count_list {
    uint64_t *v;
    size_t n;
};
extern const struct codec TEXT_CODEC, COUNT_CODEC;

/* Gives a JSON string in which bytes that are not UTF-8 have become '?', or NULL when memory is short. */
json_t *codec_text(const char *text);

/* Converts a struct to JSON. *out is a new reference. */
enum status codec_to_json(const struct codec *c, const void *value, json_t **out, struct error *err) MUST_USE;
/* Appends the value as JSON on one line. */
enum status codec_print(const struct codec *c, const void *value, struct buffer *out, struct error *err) MUST_USE;

/* Parses JSON into a struct. `out` is the address of a pointer, which gets one block with the value and all that it
 * points to (mem_free). ST_DATA, naming the key, if a required one is missing or one has the wrong type. */
enum status codec_parse(const struct codec *c, struct text json, void *out, struct error *err) MUST_USE;

/* A deep copy in one block (mem_free); NULL when memory is short. */
void *codec_clone(const struct codec *c, const void *value) MUST_USE;
/* Makes a deep copy in an arena, which remembers a failure. */
void *codec_keep(const struct codec *c, const void *value, struct arena *arena) MUST_USE;

#endif
