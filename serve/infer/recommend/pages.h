/* The token with which a client asks for the next page. It holds a *mark* of each item that has
 * been shown: 30 bits of the hash of its id. So it fits every version of a model, and no server
 * keeps anything. An item with the mark of another is left out too, once in 10^9 pairs.
 *
 * The text is the letter of its format, a group for each mark in the order of showing, and a group
 * with a checksum of all that. A group is 5 digits of base64url, the highest first. The checksum
 * notices damage. It is no signature, since a client can only hide items from itself. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_PAGES_H
#define MTPS_SERVE_INFER_RECOMMEND_PAGES_H

#include "common/base/containers/buffer.h"
#include "common/base/containers/sets.h"
#include "serve/infer/meter.h"

/* The paging state of one request. A zeroed struct is ready. Keys are those of item_index.keys. */
struct pages {
    size_t n_earlier;    /* the items of the earlier pages */
    struct buffer token; /* the next page's token, complete after pages_finish() */
    /* This member and those after it are private. */
    struct key_set marks; /* 30-bit hashes of the items on the earlier pages */
    struct buffer spare;
};
void pages_close(struct pages *p);

/* Begins the page that follows a token, or the first one if that is NULL or empty. The token may be
 * p->token itself. ST_USAGE if it is damaged or too long. */
enum status pages_begin(struct pages *p, const char *after, struct meter *meter, struct error *err) MUST_USE;
/* Whether an earlier page has shown this item. */
bool pages_have(const struct pages *p, uint64_t key);
/* Adds an item of this page to the token. */
void pages_add(struct pages *p, uint64_t key);
enum status pages_finish(struct pages *p, struct error *err) MUST_USE;

#endif
