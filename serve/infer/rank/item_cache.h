/* Caches the *partials* of recently ranked items: the results of the forward pass that depend only on the item
 * (infer_split.h). Items are found by their id as it was sent. A cache belongs to one scorer, unless it is frozen,
 * which makes it read-only. When it is full, an item that was not looked up lately is evicted (CLOCK). Each item has
 * one partial, with the span of request times for which it is valid. */
#ifndef MTPS_SERVE_INFER_RANK_ITEM_CACHE_H
#define MTPS_SERVE_INFER_RANK_ITEM_CACHE_H

#include <stdbool.h>

#include "serve/infer/row_history.h"

enum { ITEM_CACHE_ID_BYTES = 96 }; /* an item with a longer id is not cached */
enum { ITEM_CACHE_BATCH = 128 };

/* A cache of the part of the forward pass that depends only on an item (its *partial*). A zeroed struct keeps
 * nothing. */
struct item_cache {
    size_t width;              /* floats of an item's partial result */
    size_t n, capacity, hand;  /* items held, the room for items, and the next one to consider evicting */
    struct cached_item *items; /* [capacity] */
    float *partials;           /* [capacity, width] */
    uint32_t *buckets;         /* [mask + 1] the first item of each chain, plus 1 */
    size_t mask;
    bool is_frozen; /* the cache never changes again, so any number of threads may search it */
};

/* Opens a cache of at most `bytes`, which become resident as items are added. It keeps nothing if memory is short,
 * as ranking works without it. */
void item_cache_open(struct item_cache *c, size_t width, size_t bytes);
void item_cache_close(struct item_cache *c);

/* Makes the memory of the next n items resident, so that adding them waits for no page. */
void item_cache_touch(struct item_cache *c, size_t n);

/* Gives the bytes of an item's id, which with the id's type form its key in the cache. False if such an id cannot be
 * cached. */
bool item_cache_id_bytes(const struct mtps_value *id, struct text *out);

/* Looks up the cached partial results of the items ids[0], ids[stride] and so on, and fills those of partials[n]
 * that are NULL. They stay NULL for items that are not cached, or whose result does not hold at this time. A result
 * is valid until the next item is added. n is at most ITEM_CACHE_BATCH. */
void item_cache_find(struct item_cache *c, const struct mtps_value *ids, size_t stride, size_t n, double time,
                     const float **partials);
/* Caches an item's partial result of the forward pass, which holds at the times in `span`. It replaces one that is
 * there already. */
void item_cache_add(struct item_cache *c, const struct mtps_value *id, struct valid_times span, const float *partial);

#endif
