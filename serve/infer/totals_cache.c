#include "serve/infer/totals_cache.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#include "common/base/smaller.h"
#include "data/counters/arithmetic/prior.h"

enum {
    BATCH = FINDER_MOST_KEYS,
    LEAST_ENTRIES = 2 * BATCH,
    /* The cache entries for counters of pairs, such as a user and a category. They are few, since a pair seldom
     * comes back after its request. */
    PAIR_ENTRIES = 4 * BATCH,
    MOST_ENTRIES = 1 << 28,
    SLOTS_PER_ENTRY = 4 /* the most hash slots for each entry; two keys with one slot displace each other */
};

struct totals_family {
    size_t *counters, n; /* the indexes of the model's counters that are grouped by the same columns */
    char *entries;       /* [capacity] a ring of cached totals */
    size_t entry_bytes, capacity, hand;
    uint32_t *slots; /* [mask + 1] hash table: the latest entry whose key has this slot, plus 1 */
    size_t mask;
};

/* ---- families ---- */

static bool are_relatives(const struct loaded_counter *a, const struct loaded_counter *b)
{
    bool same = counter_has_totals(a->cfg) && counter_has_totals(b->cfg) && a->cfg->of.n == b->cfg->of.n;
    for (size_t k = 0; same && k < a->cfg->of.n; k++) same = !strcmp(a->cfg->of.v[k], b->cfg->of.v[k]);
    return same;
}

struct totals_place totals_cache_place(const struct mtps_model *m, size_t counter)
{
    const struct loaded_counter *all = m->history.counters;
    struct totals_place place = {counter, 0};
    for (size_t i = counter; i-- > 0;)
        if (are_relatives(&all[i], &all[counter])) place = (struct totals_place){i, place.slot + 1};
    return place;
}

/* Counts the caches for counters that are grouped by a single expression, such as the user; counters with the same
 * `of` share one. The memory is divided among these caches. */
static size_t count_single_families(const struct mtps_model *m)
{
    size_t n = 0;
    for (size_t i = 0; i < m->history.n_counters; i++) {
        const struct counter_cfg *cfg = m->history.counters[i].cfg;
        n += counter_has_totals(cfg) && cfg->of.n == 1 && !totals_cache_place(m, i).slot;
    }
    return n;
}

size_t totals_cache_share(const struct mtps_model *m, size_t bytes)
{
    return count_single_families(m) ? bytes / 4 : 0;
}

static size_t capacity_of(const struct totals_cache *c, const struct mtps_model *m, const struct totals_family *f)
{
    if (m->history.counters[f->counters[0]].cfg->of.n != 1) return PAIR_ENTRIES;
    const size_t n_families = count_single_families(m);
    assert(n_families > 0);
    const size_t bytes = totals_cache_share(m, c->bytes) / n_families;
    const size_t n = bytes / (f->entry_bytes + SLOTS_PER_ENTRY * sizeof *f->slots);
    return n < LEAST_ENTRIES ? LEAST_ENTRIES : smaller(n, MOST_ENTRIES);
}

static void close_family(struct totals_family *f)
{
    mem_free(f->counters);
    mem_free(f->entries);
    mem_free(f->slots);
    *f = (struct totals_family){0};
}

/* Allocates the cache for the counters that share one `of`. Its memory becomes resident as it is used. */
static enum status open_family(struct totals_cache *c, const struct mtps_model *m, size_t family, struct error *err)
{
    const struct loaded_history *h = &m->history;
    if (!c->families) c->families = mem_zeroed(h->n_counters, sizeof *c->families);
    if (!c->families) return mem_error(err, "the cache of counters", h->n_counters);
    c->n = h->n_counters;
    struct totals_family *f = &c->families[family];
    if (f->n) return ST_OK;
    f->counters = mem_array(h->n_counters, sizeof *f->counters);
    if (!f->counters) return mem_error(err, "the cache of counters", h->n_counters);
    f->counters[f->n++] = family;
    for (size_t i = family + 1; i < h->n_counters; i++)
        if (are_relatives(&h->counters[i], &h->counters[family])) f->counters[f->n++] = i;
    f->entry_bytes = sizeof(struct group_totals) + f->n * sizeof(struct counter_totals);
    f->capacity = capacity_of(c, m, f);
    size_t n_slots = 1;
    while (2 * n_slots <= SLOTS_PER_ENTRY * f->capacity) n_slots *= 2;
    f->mask = n_slots - 1;
    f->entries = mem_array(f->capacity, f->entry_bytes);
    f->slots = mem_zeroed(n_slots, sizeof *f->slots);
    if (f->entries && f->slots) return ST_OK;
    const size_t bytes = f->capacity * f->entry_bytes;
    close_family(f);
    return mem_error(err, "the cache of counters", bytes);
}

void totals_cache_close(struct totals_cache *c)
{
    for (size_t i = 0; i < c->n; i++) close_family(&c->families[i]);
    mem_free(c->families);
    state_finder_close(&c->finder);
    counter_walk_close(&c->walk);
    *c = (struct totals_cache){.bytes = c->bytes};
}

/* ---- entries ---- */

static struct group_totals *entry_at(const struct totals_family *f, size_t place)
{
    return (void *)(f->entries + place * f->entry_bytes);
}

/* The counter groups that were just added to the cache, and still need their totals. */
struct new_groups {
    size_t n;
    size_t rows[BATCH];
    uint64_t keys[BATCH];
    struct group_totals *entries[BATCH];
};

/* Returns the cache entry with a group's totals, or adds an empty entry and lists it in `added`. The cache is a
 * ring, in which new entries overwrite the oldest. An entry among the next BATCH to be overwritten could be lost
 * while this batch still uses it, so it is treated as a miss, and added anew. */
static const struct group_totals *find_or_add(struct totals_family *f, uint64_t key, size_t row,
                                              struct new_groups *added)
{
    uint32_t *slot = &f->slots[key & f->mask];
    if (*slot && entry_at(f, *slot - 1)->key == key) {
        const size_t place = *slot - 1;
        const size_t ahead = place - f->hand + (place < f->hand ? f->capacity : 0);
        if (ahead >= BATCH) return entry_at(f, place);
    }
    struct group_totals *entry = entry_at(f, f->hand);
    *slot = (uint32_t)f->hand + 1;
    f->hand = f->hand + 1 == f->capacity ? 0 : f->hand + 1;
    entry->key = added->keys[added->n] = key;
    entry->settled = -(double)INFINITY;
    added->rows[added->n] = row;
    return added->entries[added->n++] = entry;
}

/* Computes one counter's totals for the groups, such as users, that were just added to the cache. The state of the
 * counter's prior is stored under a key like a group's. If a group happens to have that same key, its entry is
 * marked as never valid, so that its rows are computed without the cache. */
static enum status fill_slot(struct totals_cache *c, const struct loaded_counter *counter, size_t slot,
                             const struct asked_groups *groups, const struct new_groups *added, struct error *err)
{
    const struct counter_cfg *cfg = counter->cfg;
    const uint64_t seed = counter_states_seed(counter->states);
    const uint64_t prior = counter_learns_prior(cfg) ? counter_prior_key(cfg) : 0;
    uint64_t own_keys[BATCH];
    const uint64_t *keys = seed ? own_keys : added->keys;
    struct text states[BATCH];
    for (size_t i = 0; seed && i < added->n; i++) own_keys[i] = asked_groups_key(groups, added->rows[i], seed);
    TRY(state_finder_find(&c->finder, counter->states, keys, added->n, states, err));
    for (size_t i = 0; i < added->n; i++) {
        struct group_totals *entry = added->entries[i];
        const bool is_prior = keys[i] == prior;
        entry->of[slot] = counter_totals_of(&c->walk, cfg, is_prior ? (struct text){0} : states[i]);
        const double settled = is_prior ? (double)INFINITY : entry->of[slot].last;
        entry->settled = settled > entry->settled ? settled : entry->settled;
    }
    return ST_OK;
}

enum status totals_cache_find(struct totals_cache *c, const struct mtps_model *m, size_t family,
                              const struct asked_groups *groups, const struct group_totals **out, struct error *err)
{
    uint64_t keys[BATCH];
    struct new_groups added;
    assert(groups->n <= BATCH);
    TRY(open_family(c, m, family, err));
    struct totals_family *f = &c->families[family];
    for (size_t i = 0; i < groups->n; i++) {
        keys[i] = asked_groups_key(groups, i, 0);
        PREFETCH(&f->slots[keys[i] & f->mask]);
    }
    for (size_t i = 0; i < groups->n; i++) {
        if (i && keys[i] == keys[i - 1]) continue;
        const uint32_t slot = f->slots[keys[i] & f->mask];
        for (size_t at = 0; slot && at < f->entry_bytes; at += 64) PREFETCH((const char *)entry_at(f, slot - 1) + at);
    }
    added.n = 0;
    for (size_t i = 0; i < groups->n; i++) out[i] = keys[i] ? find_or_add(f, keys[i], i, &added) : NULL;
    enum status st = ST_OK;
    for (size_t k = 0; st == ST_OK && added.n && k < f->n; k++)
        st = fill_slot(c, &m->history.counters[f->counters[k]], k, groups, &added, err);
    if (st != ST_OK) close_family(f);
    return st;
}
