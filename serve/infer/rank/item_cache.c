/* Caches the partial results of the forward pass for recently ranked items. One scorer owns the cache, so it has no
 * lock. */
#include "serve/infer/rank/item_cache.h"

#include <assert.h>
#include <string.h>

#include "common/base/compiler.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/smaller.h"
#include "common/base/text/text.h"

enum { MOST_ITEMS = 1 << 30 };

/* An entry of the cache. Ids are compared in full, so that no id can be crafted to get another item's result. */
struct cached_item {
    _Alignas(64) uint32_t next; /* the next item of its hash chain, plus 1 */
    uint32_t bucket;            /* the bucket of its hash chain */
    uint8_t kind, n;
    bool found; /* it was looked up since the CLOCK hand last passed */
    struct valid_times span;
    char id[ITEM_CACHE_ID_BYTES];
};

void item_cache_open(struct item_cache *c, size_t width, size_t bytes)
{
    size_t each = width * sizeof *c->partials + sizeof *c->items + 2 * sizeof *c->buckets;
    size_t capacity = bytes / each < MOST_ITEMS ? bytes / each : MOST_ITEMS, n_buckets = 1;
    *c = (struct item_cache){0};
    if (capacity == 0) return;
    while (n_buckets < capacity) n_buckets *= 2;
    *c = (struct item_cache){.width = width,
                             .capacity = capacity,
                             .items = mem_array(capacity, sizeof *c->items),
                             .partials = mem_huge(capacity * width, sizeof *c->partials),
                             .buckets = mem_zeroed(n_buckets, sizeof *c->buckets),
                             .mask = n_buckets - 1};
    if (!c->items || !c->partials || !c->buckets) item_cache_close(c);
}

void item_cache_close(struct item_cache *c)
{
    mem_free(c->items);
    mem_free(c->partials);
    mem_free(c->buckets);
    *c = (struct item_cache){0};
}

void item_cache_touch(struct item_cache *c, size_t n)
{
    n = smaller(n, c->capacity - c->n);
    if (n == 0) return;
    memset(c->items + c->n, 0, n * sizeof *c->items);
    memset(c->partials + c->n * c->width, 0, n * c->width * sizeof *c->partials);
}

bool item_cache_id_bytes(const struct mtps_value *id, struct text *out)
{
    if (id->kind == MTPS_INTEGER || id->kind == MTPS_REAL) {
        *out = (struct text){(const char *)&id->u, sizeof id->u.integer};
        return true;
    }
    *out = (struct text){id->u.text, id->n};
    return (id->kind == MTPS_TEXT || id->kind == MTPS_BYTES) && id->n > 0 && id->n <= ITEM_CACHE_ID_BYTES;
}

static size_t bucket_of(const struct item_cache *c, struct text id)
{
    return hash_id(id.s, id.n) & c->mask;
}

/* Returns the item's index in the cache, or SIZE_MAX. */
static size_t search(struct item_cache *c, size_t bucket, enum mtps_kind kind, struct text id)
{
    for (size_t at = c->buckets[bucket]; at > 0; at = c->items[at - 1].next) {
        struct cached_item *item = &c->items[at - 1];
        if (item->kind != kind || item->n != id.n || memcmp(item->id, id.s, id.n) != 0) continue;
        if (!c->is_frozen) item->found = true;
        return at - 1;
    }
    return SIZE_MAX;
}

/* Searches in three passes, so that the ids wait for memory at the same time. */
void item_cache_find(struct item_cache *c, const struct mtps_value *ids, size_t stride, size_t n, double time,
                     const float **partials)
{
    struct text bytes[ITEM_CACHE_BATCH];
    size_t bucket[ITEM_CACHE_BATCH];
    assert(n <= ITEM_CACHE_BATCH);
    if (c->n == 0) return;
    for (size_t i = 0; i < n; i++) {
        bool kept = !partials[i] && item_cache_id_bytes(&ids[i * stride], &bytes[i]);
        bucket[i] = kept ? bucket_of(c, bytes[i]) : SIZE_MAX;
        if (kept) PREFETCH(&c->buckets[bucket[i]]);
    }
    for (size_t i = 0; i < n; i++)
        if (bucket[i] != SIZE_MAX && c->buckets[bucket[i]] > 0) PREFETCH(&c->items[c->buckets[bucket[i]] - 1]);
    for (size_t i = 0; i < n; i++) {
        size_t place = bucket[i] != SIZE_MAX ? search(c, bucket[i], ids[i * stride].kind, bytes[i]) : SIZE_MAX;
        if (place != SIZE_MAX && valid_times_has(c->items[place].span, time))
            partials[i] = c->partials + place * c->width;
    }
}

/* Evicts an item that was not looked up lately, and returns its index in the cache. */
static size_t evict(struct item_cache *c)
{
    for (; c->items[c->hand].found; c->hand = (c->hand + 1) % c->capacity) c->items[c->hand].found = false;
    size_t place = c->hand;
    uint32_t *link = &c->buckets[c->items[place].bucket];
    while (*link != place + 1) link = &c->items[*link - 1].next;
    *link = c->items[place].next;
    c->hand = (place + 1) % c->capacity;
    return place;
}

static size_t insert(struct item_cache *c, size_t bucket, enum mtps_kind kind, struct text id)
{
    size_t place = c->n < c->capacity ? c->n++ : evict(c);
    c->items[place] = (struct cached_item){
        .next = c->buckets[bucket], .bucket = (uint32_t)bucket, .kind = (uint8_t)kind, .n = (uint8_t)id.n};
    memcpy(c->items[place].id, id.s, id.n);
    c->buckets[bucket] = (uint32_t)place + 1;
    return place;
}

void item_cache_add(struct item_cache *c, const struct mtps_value *id, struct valid_times span, const float *partial)
{
    struct text t;
    assert(!c->is_frozen);
    if (c->capacity == 0 || !item_cache_id_bytes(id, &t)) return;
    size_t bucket = bucket_of(c, t), place = search(c, bucket, id->kind, t);
    if (place == SIZE_MAX) place = insert(c, bucket, id->kind, t);
    c->items[place].span = span;
    memcpy(c->partials + place * c->width, partial, c->width * sizeof *partial);
}
