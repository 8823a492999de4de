/* A parser for the text format of protocol buffers, in which EasyRec's configurations are
 * written. It has no schema: the result is a tree of named, repeatable fields, and a
 * scalar is its text. Lookups mark fields as used, so that the importer can list the
 * others. */
#ifndef MTPS_CLI_INIT_IMPORT_PROTOTEXT_H
#define MTPS_CLI_INIT_IMPORT_PROTOTEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

struct arena;

struct proto {
    const char *name;
    const char *text;    /* the scalar, or NULL for a message */
    struct proto *first; /* a message's first field */
    struct proto *next;  /* the next field of the enclosing message */
    bool used;
    bool is_default; /* The file lacks the field, and the importer has added its default. */
};

/* Parses the file into a message in the arena. Gives ST_NOINPUT if it cannot be read, and
 * ST_USAGE with the line number for a syntax error. */
enum status proto_read(struct arena *a, const char *path, struct proto **out, struct error *err) MUST_USE;

/* The first field of m with this name, or NULL. Here and below, m may be NULL. */
struct proto *proto_get(struct proto *m, const char *name);
/* Like proto_get(), but does not mark the field as used. */
struct proto *proto_peek(struct proto *m, const char *name);
/* The next field with the same name, or NULL. */
struct proto *proto_more(struct proto *field);
/* The first scalar of m with this name, or NULL. */
const char *proto_text(struct proto *m, const char *name);
/* The first scalar at any depth below m that has one of the names. The list ends with
 * NULL. */
const char *proto_find(struct proto *m, const char *const *names);

/* The first message with this name at any depth below m. It is not marked as used. */
struct proto *proto_find_message(struct proto *m, const char *name);

/* Inserts a deep copy of the field after it, and returns the copy. NULL when memory is short. */
struct proto *proto_repeat(struct arena *a, struct proto *field);

/* Marks everything below m as used. */
void proto_mark(struct proto *m);
/* Marks the scalars below m that have this name and this text as used, since they repeat a value that was imported. */
void proto_agree(struct proto *m, const char *name, const char *text);

#endif
