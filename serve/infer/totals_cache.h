/* Keeps the totals (data/counters/arithmetic/totals.h) of the groups that a scorer has met lately, so
 * that their states are found, decoded and folded once. Counters with the same `of` are a *family*, and
 * one entry has the totals of all of them. The oldest entry makes room for a new one. */
#ifndef MTPS_SERVE_INFER_TOTALS_CACHE_H
#define MTPS_SERVE_INFER_TOTALS_CACHE_H

#include "data/counters/arithmetic/totals.h"
#include "serve/infer/loaded.h"
#include "serve/infer/packed_states.h"

struct group_totals {
    uint64_t key;   /* identifies the counters' group, such as a user: group_hash() with the seed 0 */
    double settled; /* the totals apply only to rows later than this time; others are computed without them */
    struct counter_totals of[];
};

/* A scorer's cache of the counters' totals for the groups that it has met lately. It begins with only `bytes` set. */
struct totals_cache {
    size_t bytes;                   /* the size of the scorer's whole cache, of which the totals take a share */
    struct totals_family *families; /* [n_counters] a cache for the counters with one `of`, at the index of the first */
    size_t n;
    struct state_finder finder;
    struct counter_walk walk;
};
/* Empties the cache, and keeps `bytes`. */
void totals_cache_close(struct totals_cache *c);
/* Returns how many of a scorer's `bytes` of cache are used for the counters' totals of this model. Even if that is
 * 0, the totals cache keeps room for the groups of two chunks of rows. */
size_t totals_cache_share(const struct mtps_model *m, size_t bytes);

/* Where a counter's totals are cached. Counters that are grouped by the same columns (`of`) share one cache:
 * `family` is the index of the first of them, and `slot` is this counter's index within a cache entry
 * (group_totals.of). */
struct totals_place {
    size_t family, slot;
};
/* Finds where a counter's totals are cached. The counter must be of a kind that has totals. */
struct totals_place totals_cache_place(const struct mtps_model *m, size_t counter);

/* The counter groups that n rows belong to. */
struct asked_groups {
    size_t n;
    const uint64_t *const *parts; /* [of.n][n] each row's value of each expression in `of`; 0: it is missing */
    size_t n_parts;
};
/* Returns the key of a row's counter group, hashed from this seed, or 0 if a value of `of` is missing. */
static inline uint64_t asked_groups_key(const struct asked_groups *g, size_t row, uint64_t seed)
{
    for (size_t k = 0; k < g->n_parts; k++) {
        if (!g->parts[k][row]) return 0;
        seed = counter_key_add_part(seed, g->parts[k][row]);
    }
    return seed;
}

/* Finds the totals of the rows' groups for the counters that share one `of` (`family`), into out[groups->n]. A row
 * without a group gets NULL. There are at most FINDER_MOST_KEYS rows. The results are valid until the next call for
 * that family. ST_IO if a counter's state is malformed. */
enum status totals_cache_find(struct totals_cache *c, const struct mtps_model *m, size_t family,
                              const struct asked_groups *groups, const struct group_totals **out,
                              struct error *err) MUST_USE;

#endif
