/* Protocol buffers as text, as EasyRec's configurations are written: a tree of named fields,
 * of which each may be met more than once. No schema: a scalar is its text. */
#ifndef MTPS_CLI_INIT_IMPORT_PROTOTEXT_H
#define MTPS_CLI_INIT_IMPORT_PROTOTEXT_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/status.h"

struct arena;

struct proto {
    const char *name;
    const char *text;    /* a scalar; NULL: a message */
    struct proto *first; /* fields of a message, in their order */
    struct proto *next;  /* field behind this one */
    unsigned line;
    bool used; /* read by one of the functions below */
};

/* *out: a message with the fields of the file, in the arena. ST_NOINPUT; ST_USAGE with the
 * place where the text is none. */
enum status proto_read(struct arena *a, const char *path, struct proto **out,
                       struct error *err) MUST_USE;

/* The first field of this name, or the one behind `field`; NULL: none. m may be NULL. Marks
 * it used. */
struct proto *proto_get(struct proto *m, const char *name);
struct proto *proto_more(struct proto *field);
/* The scalar of this name; NULL: none. */
const char *proto_text(struct proto *m, const char *name);
/* The first scalar of one of the names (ended by NULL) anywhere below m. */
const char *proto_find(struct proto *m, const char *const *names);

/* All below m was read: it is told in other words, or left out as a whole. */
void proto_mark(struct proto *m);
/* Scalars of this name below m that say the same as one that was read. */
void proto_agree(struct proto *m, const char *name, const char *text);
/* Fields below m. */
size_t proto_fields(const struct proto *m);

#endif
