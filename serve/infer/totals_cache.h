/* Keeps the totals (data/counters/arithmetic/totals.h) of the groups that a scorer has met lately, so
 * that their states are found, decoded and folded once. Counters with the same `of` are a *family*, and
 * one entry has the totals of all of them. The oldest entry makes room for a new one. */
#ifndef MTPS_SERVE_INFER_TOTALS_CACHE_H
#define MTPS_SERVE_INFER_TOTALS_CACHE_H

#include "data/counters/arithmetic/totals.h"
#include "serve/infer/loaded.h"
#include "serve/infer/packed_states.h"

struct group_totals {
    uint64_t key;   /* group_hash() with the seed 0 */
    double settled; /* the totals serve the rows after this time */
    struct counter_totals of[];
};

/* A scorer's cache of totals. It begins with only `bytes` set. */
struct totals_cache {
    size_t bytes;                   /* the size of the scorer's whole cache, of which the totals take a share */
    struct totals_family *families; /* [n_counters] each family of counters, at the index of its first one */
    size_t n;
    struct state_finder finder;
    struct counter_walk walk;
};
/* Empties the cache, and keeps `bytes`. */
void totals_cache_close(struct totals_cache *c);
/* Returns how many of the bytes of a scorer's cache the totals take for this model. A family has room for the groups
 * of two chunks even without any. */
size_t totals_cache_share(const struct mtps_model *m, size_t bytes);

/* A counter's family, as the place of its first counter, and its own place in an entry. */
struct totals_place {
    size_t family, slot;
};
/* Finds the family and the slot of a counter, which must have totals. */
struct totals_place totals_cache_place(const struct mtps_model *m, size_t counter);

/* The groups of n rows. */
struct asked_groups {
    size_t n;
    const uint64_t *const *parts; /* [of.n][n] the parts of the rows' keys; 0: the value is missing */
    size_t n_parts;
};
/* The key of a row's group that begins from this seed, or 0 if a part is missing. */
static inline uint64_t asked_groups_key(const struct asked_groups *g, size_t row, uint64_t seed)
{
    for (size_t k = 0; k < g->n_parts; k++) {
        if (!g->parts[k][row]) return 0;
        seed = counter_key_add_part(seed, g->parts[k][row]);
    }
    return seed;
}

/* Finds the totals of the rows' groups into out[groups->n], with NULL for a row without a group. There are at most
 * FINDER_MOST_KEYS rows. The entries are valid until the family is asked again. ST_IO if a state is malformed. */
enum status totals_cache_find(struct totals_cache *c, const struct mtps_model *m, size_t family,
                              const struct asked_groups *groups, const struct group_totals **out,
                              struct error *err) MUST_USE;

#endif
