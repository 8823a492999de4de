/* Keeps the groups of the pairs' deferred counters (deferred_counters.h) with each item.
 *
 * A part of such a group's key usually follows from the user alone, or from the item's id alone, as its
 * author does. A candidate that is cached then needs neither its id as a text nor its side tables. */
#ifndef MTPS_SERVE_INFER_RANK_ITEM_GROUPS_H
#define MTPS_SERVE_INFER_RANK_ITEM_GROUPS_H

#include "serve/infer/rank/item_cache.h"
#include "serve/infer/rank/roles.h"

/* A cache of the parts of each item's counter keys. A zeroed struct is closed. */
struct item_groups {
    const struct roles *roles; /* NULL if the groups cannot be cached */
    struct item_cache cache;
    size_t n_parts;
    bool *is_users;               /* [n_parts] the part follows from the user alone */
    size_t *optional, n_optional; /* the inputs that may replace what an id leads to */
    bool *reads_user;             /* [n_places] the user's parts read this place */
    bool suits_user, knows_user;  /* this request's user suits the cache; `user` is set */
    uint64_t *user;               /* [n_parts] the key parts of some candidate of this request */
    uint64_t *parts;              /* [CHUNK_ROWS, n_parts] the key parts of the current chunk */
    bool is_cached[CHUNK_ROWS];
    struct arena arena;
};

/* Returns how many of the bytes of a scorer's cache the groups take for this model. */
size_t item_groups_share(const struct mtps_model *m, size_t bytes);
/* Opens the cache of groups. `bytes` are those of the scorer's whole cache. Close it also after a failure, and
 * before the roles. */
enum status item_groups_open(struct item_groups *g, const struct roles *roles, const struct mtps_model *m, size_t bytes,
                             struct error *err) MUST_USE;
void item_groups_close(struct item_groups *g);

/* Begins a request, whose user has this row. */
void item_groups_begin(struct item_groups *g, const struct mtps_value *user, size_t width);
/* Begins a chunk, and looks up its items ids[0], ids[stride] and so on. */
void item_groups_find(struct item_groups *g, const struct mtps_value *ids, size_t stride, size_t n, double time);
/* Gives the parts for candidate i of the chunk, whose values are in `row`. It returns NULL if they must be
 * read with the rest of that row. The meter counts the same whatever is cached. */
const uint64_t *item_groups_get(struct item_groups *g, struct row_parser *parser, const struct mtps_value *row,
                                size_t i);

#endif
