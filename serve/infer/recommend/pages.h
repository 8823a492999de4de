/* The token with which a client asks for the next page of recommendations. For each item shown so far it holds a
 * *mark*: 30 bits of the hash of the item's id. So it works with every version of a model, and no server keeps any
 * state. An item whose mark collides with a shown one is left out too, once in 10^9 pairs.
 *
 * The token's text is one letter for its format, the marks in the order of showing, and a checksum of all that. Each
 * mark and the checksum is a *group* of 5 base64url digits, the highest first. The checksum detects damage. It is no
 * signature, since a client that forges a token only hides items from itself. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_PAGES_H
#define MTPS_SERVE_INFER_RECOMMEND_PAGES_H

#include "common/base/containers/buffer.h"
#include "common/base/containers/sets.h"
#include "serve/infer/meter.h"

/* The state of one request for a page of recommendations: the items that earlier pages have shown, and the token for
 * the next page. Items are identified by the hashes of their ids (item_index.keys). A zeroed struct is ready for
 * use. */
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
/* Records in the next page's token that the item with this hash is shown on the current page, so that later pages
 * leave it out. */
void pages_add(struct pages *p, uint64_t key);
enum status pages_finish(struct pages *p, struct error *err) MUST_USE;

#endif
