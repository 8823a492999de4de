#include "worker/eval/row_cache.h"

#include <stdatomic.h>

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/smaller.h"

static const char WHAT[] = "the cache of embedding rows";

/* Marks a cache slot that a thread is writing. It stands in slot.owner, in place of the table's number. */
static const uint32_t BEING_WRITTEN = UINT32_MAX;

enum { GROUP = 64 }; /* keys whose slots are prefetched together */

struct slot {
    uint64_t key;
    _Atomic uint32_t owner; /* the table's number + 1; 0 in an empty slot */
    float row[];
};

/* The cache slots that all tables of one width share, so tables with many ids get most of them. */
struct pool {
    unsigned char *slots;
    size_t n_slots, stride;
};

struct cached_table {
    struct pool pool;
    size_t dim;
    uint32_t owner;
};

struct row_cache {
    size_t n_tables;
    struct cached_table *tables;
    struct arena arena;
};

/* ---- making ---- */

static struct pool pool_for(struct row_cache *c, const size_t *dim, size_t table, size_t bytes_each)
{
    size_t sharers = 0;
    for (size_t t = 0; t < c->n_tables; t++) {
        if (dim[t] != dim[table]) continue;
        if (t < table) return c->tables[t].pool;
        sharers++;
    }
    size_t used = offsetof(struct slot, row) + dim[table] * sizeof(float);
    size_t alignment = _Alignof(struct slot);
    struct pool p = {.stride = (used + alignment - 1) / alignment * alignment};
    p.n_slots = bytes_each * sharers / p.stride;
    if (!p.n_slots) p.n_slots = 1;
    ARENA_WITH(mem_hot, &c->arena, p.slots, p.n_slots * p.stride);
    return p;
}

static enum status make(struct row_cache *c, size_t n_tables, const size_t *dim, size_t bytes, struct error *err)
{
    ARENA_ARRAY(&c->arena, c->tables, n_tables);
    TRY(arena_status(&c->arena, WHAT, err));
    c->n_tables = n_tables;
    for (size_t t = 0; t < n_tables; t++)
        c->tables[t] = (struct cached_table){
            .pool = pool_for(c, dim, t, bytes / n_tables), .dim = dim[t], .owner = (uint32_t)t + 1};
    return arena_status(&c->arena, WHAT, err);
}

enum status row_cache_create(size_t n_tables, const size_t *dim, size_t bytes, struct row_cache **out,
                             struct error *err)
{
    struct row_cache *c = mem_zeroed(1, sizeof *c);
    if (!c) return mem_error(err, WHAT, sizeof *c);
    enum status st = make(c, n_tables, dim, bytes, err);
    if (st == ST_OK)
        *out = c;
    else
        row_cache_destroy(c);
    return st;
}

void row_cache_destroy(struct row_cache *c)
{
    if (!c) return;
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- pulls ---- */

/* Returns a key's slot. Small ids occur in many tables, so the table is a part of the hash. */
static struct slot *slot_of(const struct cached_table *t, uint64_t key)
{
    uint64_t hash = hash_mix(key ^ (uint64_t)t->owner << 32);
    size_t index = (size_t)((__uint128_t)hash * t->pool.n_slots >> 64);
    return (struct slot *)(void *)(t->pool.slots + index * t->pool.stride);
}

/* Finds the cache slots of the first keys, at most GROUP, and returns their number. */
static size_t locate_group(const struct cached_table *t, const uint64_t *keys, size_t n, struct slot *slots[GROUP])
{
    n = smaller(n, GROUP);
    for (size_t i = 0; i < n; i++) {
        slots[i] = slot_of(t, keys[i]);
        PREFETCH(slots[i]);
        PREFETCH((const char *)slots[i] + t->pool.stride - 1);
    }
    return n;
}

/* Copies the cached rows and lists the misses. Hits and misses alternate at random, so both take the same path
 * without a branch. A miss copies a wrong row, which the pull then overwrites. */
void row_cache_find(const struct row_cache *c, size_t table, struct wire_keys asked, float *rows,
                    struct row_misses *misses)
{
    const struct cached_table t = c->tables[table]; /* a local copy, so the compiler need not reload it after stores */
    struct row_misses m = {0, misses->keys, misses->places};
    struct slot *slots[GROUP];
    for (size_t i = 0; i < asked.n;) {
        const size_t n = locate_group(&t, asked.keys + i, asked.n - i, slots);
        for (size_t k = 0; k < n; k++, i++) {
            struct slot *s = slots[k];
            const uint32_t owner = atomic_load_explicit(&s->owner, memory_order_relaxed);
            row_copy(rows + i * t.dim, s->row, t.dim);
            m.keys[m.n] = asked.keys[i];
            m.places[m.n] = (uint32_t)i;
            m.n += (s->key != asked.keys[i]) | (owner != t.owner);
        }
    }
    misses->n = m.n;
}

/* Stores the pulled rows. If two threads want one slot at the same time, the second does without it. */
void row_cache_keep(struct row_cache *c, size_t table, const struct row_misses *misses, const float *rows)
{
    const struct cached_table t = c->tables[table];
    struct slot *slots[GROUP];
    for (size_t i = 0; i < misses->n;) {
        const size_t n = locate_group(&t, misses->keys + i, misses->n - i, slots);
        for (size_t k = 0; k < n; k++, i++) {
            struct slot *s = slots[k];
            if (atomic_exchange(&s->owner, BEING_WRITTEN) == BEING_WRITTEN) continue;
            s->key = misses->keys[i];
            row_copy(s->row, rows + misses->places[i] * t.dim, t.dim);
            atomic_store_explicit(&s->owner, t.owner, memory_order_release);
        }
    }
}
