/* Speeds up counters that are grouped by both the user and the candidate, such as `of: [user_id, author_id]`, which
 * ranking must look up for each candidate (deferred_counters.h).
 *
 * Such a counter's key is made of *parts*, one for each expression in `of`. A part usually depends on the user
 * alone, or on the item's id alone, as the item's author does. This caches each item's parts, so that a cached
 * candidate needs no parsing of its id and no look-up in side tables. */
#ifndef MTPS_SERVE_INFER_RANK_ITEM_GROUPS_H
#define MTPS_SERVE_INFER_RANK_ITEM_GROUPS_H

#include "serve/infer/rank/item_cache.h"
#include "serve/infer/rank/roles.h"

/* A cache that saves parsing a candidate item to find its counters. For each item it has the values that the
 * counters group by (`of`), such as its author, from which their keys are made. A zeroed struct is closed. */
struct item_groups {
    const struct roles *roles; /* which inputs are the user's and the item's; NULL if nothing can be cached */
    struct item_cache cache;
    size_t n_parts;
    bool *is_users;               /* [n_parts] this expression of the counters' `of` reads only the user */
    size_t *optional, n_optional; /* the optional inputs that may override what is looked up by an item's id */
    bool *reads_user;             /* [n_places] whether the user's part of some counter's key reads this input */
    bool suits_user, knows_user;  /* the cache can serve this user; `user` is filled */
    uint64_t *user;               /* [n_parts] a candidate's key parts, from which the others copy the user's parts */
    uint64_t *parts;              /* [CHUNK_ROWS, n_parts] the values of `of` for the current candidates */
    bool is_cached[CHUNK_ROWS];
    struct arena arena;
};

/* Returns how many of the bytes of a scorer's cache go to caching the items' counter keys for this model. */
size_t item_groups_share(const struct mtps_model *m, size_t bytes);
/* Opens the cache of the values by which counters group each item. It takes a share of `bytes`, the size of the
 * scorer's whole cache. Close it also after a failure, and before `roles`. */
enum status item_groups_open(struct item_groups *g, const struct roles *roles, const struct mtps_model *m, size_t bytes,
                             struct error *err) MUST_USE;
void item_groups_close(struct item_groups *g);

/* Begins a request, whose user has this row. */
void item_groups_begin(struct item_groups *g, const struct mtps_value *user, size_t width);
/* Begins a chunk of candidates, and looks up the cached counter keys of its items ids[0], ids[stride] and so on. */
void item_groups_find(struct item_groups *g, const struct mtps_value *ids, size_t stride, size_t n, double time);
/* Returns the values that the counters group by (`of`) for candidate i of the chunk, whose inputs are in `row`. It
 * returns NULL if they must be parsed with the rest of that row. A cached candidate counts as much against the
 * request's limit of work as any other. */
const uint64_t *item_groups_get(struct item_groups *g, struct row_parser *parser, const struct mtps_value *row,
                                size_t i);

#endif
