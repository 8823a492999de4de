#include "worker/eval/row_cache.h"

#include <string.h>

#include "common/base/containers/array.h"
#include "common/base/hash.h"
#include "common/base/mem.h"

static const char WHAT[] = "the cache of embedding rows";

struct slot {
    uint64_t key;
    uint32_t owner; /* the table's number + 1; 0 in an empty slot */
    float row[];
};

/* Tables of one width share their slots, so those with many ids get most of them. */
struct pool {
    unsigned char *slots;
    size_t n_slots, stride;
};

struct cached_table {
    struct pool pool;
    size_t dim;
    uint32_t owner;
    /* Of the keys that the last find has missed: */
    uint64_t *keys;
    size_t *places; /* among the keys that it was given */
    size_t max_keys, max_places, max_floats;
};

struct row_cache {
    size_t n_tables;
    struct cached_table *tables;
    struct wire_keys *missed; /* [n_tables] */
    float **missed_rows;      /* [n_tables] */
    struct slot **slots;      /* scratch: those of one table's keys */
    size_t max_slots;
    struct arena arena;
};

/* ---- making ---- */

static struct pool pool_for(struct row_cache *c, const size_t *dim, size_t table,
                            size_t bytes_each)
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

static enum status make(struct row_cache *c, size_t n_tables, const size_t *dim,
                        size_t bytes, struct error *err)
{
    ARENA_ARRAY(&c->arena, c->tables, n_tables);
    ARENA_ARRAY(&c->arena, c->missed, n_tables);
    ARENA_ARRAY(&c->arena, c->missed_rows, n_tables);
    TRY(arena_status(&c->arena, WHAT, err));
    c->n_tables = n_tables;
    for (size_t t = 0; t < n_tables; t++)
        c->tables[t] =
            (struct cached_table){.pool = pool_for(c, dim, t, bytes / n_tables),
                                  .dim = dim[t],
                                  .owner = (uint32_t)t + 1};
    return arena_status(&c->arena, WHAT, err);
}

enum status row_cache_create(size_t n_tables, const size_t *dim, size_t bytes,
                             struct row_cache **out, struct error *err)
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
    for (size_t t = 0; t < c->n_tables; t++) {
        mem_free(c->tables[t].keys);
        mem_free(c->tables[t].places);
        mem_free(c->missed_rows[t]);
    }
    mem_free(c->slots);
    arena_close(&c->arena);
    mem_free(c);
}

/* ---- pulls ---- */

/* Small ids occur in many tables, so the table is a part of the hash. */
static struct slot *slot_of(const struct cached_table *t, uint64_t key)
{
    uint64_t hash = hash_mix(key ^ (uint64_t)t->owner << 32);
    size_t index = (size_t)((__uint128_t)hash * t->pool.n_slots >> 64);
    return (struct slot *)(void *)(t->pool.slots + index * t->pool.stride);
}

/* For the single weights of a linear model, a call would cost more than the look-up. */
static void copy_row(float *to, const float *from, size_t dim)
{
    if (dim == 1)
        *to = *from;
    else
        memcpy(to, from, dim * sizeof *to);
}

/* Returns the number of misses. Hits and misses alternate at random, so both take the same
 * path, and the wrong rows that this copies are overwritten by row_cache_fill(). */
static size_t find_rows(const struct cached_table *table, struct wire_keys asked,
                        struct slot **slots, float *rows)
{
    const struct cached_table t = *table; /* a copy, which no store can change */
    size_t n_missed = 0;
    for (size_t i = 0; i < asked.n; i++) {
        slots[i] = slot_of(&t, asked.keys[i]);
        __builtin_prefetch(slots[i]);
    }
    for (size_t i = 0; i < asked.n; i++) {
        const struct slot *s = slots[i];
        copy_row(rows + i * t.dim, s->row, t.dim);
        t.keys[n_missed] = asked.keys[i];
        t.places[n_missed] = i;
        n_missed += (s->key != asked.keys[i]) | (s->owner != t.owner);
    }
    return n_missed;
}

enum status row_cache_find(struct row_cache *c, const struct wire_keys *keys,
                           float *const *rows, struct row_misses *misses,
                           struct error *err)
{
    for (size_t i = 0; i < c->n_tables; i++) {
        struct cached_table *t = &c->tables[i];
        size_t most = keys[i].n + 1; /* no array stays NULL */
        TRY(ARRAY_NEED(c->slots, c->max_slots, most, WHAT, err));
        TRY(ARRAY_NEED(t->keys, t->max_keys, most, WHAT, err));
        TRY(ARRAY_NEED(t->places, t->max_places, most, WHAT, err));
        TRY(ARRAY_NEED(c->missed_rows[i], t->max_floats, most * t->dim, WHAT, err));
        c->missed[i] =
            (struct wire_keys){find_rows(t, keys[i], c->slots, rows[i]), t->keys};
    }
    *misses = (struct row_misses){c->missed, c->missed_rows};
    return ST_OK;
}

void row_cache_fill(struct row_cache *c, float *const *rows)
{
    for (size_t i = 0; i < c->n_tables; i++) {
        const struct cached_table *t = &c->tables[i];
        for (size_t k = 0; k < c->missed[i].n; k++) {
            const float *pulled = c->missed_rows[i] + k * t->dim;
            struct slot *s = slot_of(t, t->keys[k]);
            s->key = t->keys[k];
            s->owner = t->owner;
            copy_row(s->row, pulled, t->dim);
            copy_row(rows[i] + t->places[k] * t->dim, pulled, t->dim);
        }
    }
}
