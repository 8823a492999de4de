/* The members of a request that is one JSON object. A first pass only finds them, and the
 * caller then reads them in its own order, so the request's does not matter. */
#ifndef MTPS_SERVE_HTTP_PROTOCOL_MEMBERS_H
#define MTPS_SERVE_HTTP_PROTOCOL_MEMBERS_H

#include "serve/http/protocol/ask.h"

enum { MEMBERS_MAX = 16 };

struct member_spelling {
    const char *name; /* a member's name in a request; NULL ends a list of spellings */
    int member;       /* the member's index, below MEMBERS_MAX; several names may share one */
};

struct request_form {
    const struct member_spelling *spellings;
    const char *what, *known; /* for messages: the kind of request, as "a request to rank", and its valid members */
};

struct members {
    const char *name[MEMBERS_MAX]; /* each member's name as the request spells it; NULL: absent or null */
    struct jsonin at[MEMBERS_MAX];
};

/* Finds where the members of a request are. *m is zeroed before. */
enum ask_status members_find(const struct request_form *form, const struct ask_body *body, struct members *m,
                             struct error *err) MUST_USE;
/* Returns st. If the request is bad, the message then begins with the member's name. */
enum ask_status members_blame(enum ask_status st, const char *name, struct error *err);
/* Reports the syntax error that was met while a member's JSON was read. */
enum ask_status members_not_json(const struct members *m, int member, struct error *err);
/* Read a member as a count or a flag, and leave *out alone if it is absent. A count beyond 2^53 is SIZE_MAX. */
enum ask_status members_read_count(struct members *m, int member, size_t *out, struct error *err) MUST_USE;
enum ask_status members_read_flag(struct members *m, int member, bool *out, struct error *err) MUST_USE;

/* Reads the next value as a count, with SIZE_MAX for one beyond 2^53. False if it is no count. */
bool members_next_count(struct jsonin *r, size_t *out);

#endif
