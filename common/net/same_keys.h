/* Finds the tables of a message that have the same keys. A feature's embeddings, its wide weights and
 * the tasks' own embeddings all point to one list of keys, so its address is enough to find them.
 * They then share the work on that list. This only saves time and traffic, and changes no result.
 *
 *   struct same_keys same;
 *   same_keys_begin(&same, n_tables);
 *   for (size_t t = 0; t < n_tables; t++) earlier = same_keys_add(&same, t, keys[t]); */
#ifndef MTPS_NET_SAME_KEYS_H
#define MTPS_NET_SAME_KEYS_H

#include <string.h>

#include "common/base/hash.h"
#include "common/net/wire.h"

enum { SAME_KEYS_SLOTS = 1024 }; /* the size of the hash table; once it is half full, further lists are not matched */

struct same_keys {
    size_t n_slots, n_used;
    const uint64_t *keys[SAME_KEYS_SLOTS];
    uint32_t table[SAME_KEYS_SLOTS];
};

static inline void same_keys_begin(struct same_keys *s, size_t n_tables)
{
    s->n_used = 0;
    s->n_slots = 2;
    while (s->n_slots < 4 * n_tables && s->n_slots < SAME_KEYS_SLOTS) s->n_slots *= 2;
    memset(s->keys, 0, s->n_slots * sizeof *s->keys);
}

/* Returns the last table before this one whose list of keys begins at the same address, or else this table. The
 * caller compares the lists' lengths. */
static inline size_t same_keys_add(struct same_keys *s, size_t table, struct wire_keys list)
{
    if (!list.n) return table;
    size_t at = hash_mix((uintptr_t)list.keys) & (s->n_slots - 1);
    while (s->keys[at] && s->keys[at] != list.keys) at = (at + 1) & (s->n_slots - 1);
    if (!s->keys[at] && 2 * s->n_used == s->n_slots) return table;
    const size_t earlier = s->keys[at] ? s->table[at] : table;
    s->n_used += !s->keys[at];
    s->keys[at] = list.keys;
    s->table[at] = (uint32_t)table;
    return earlier;
}

static inline bool same_keys_in_pulls(const struct wire_keys *a, const struct wire_keys *b)
{
    return a->n == b->n && (!a->n || a->keys == b->keys);
}

/* Whether two lists of row gradients point to the very same arrays of keys and of counts. */
static inline bool same_keys_in_runs(const struct wire_run *a, const struct wire_run *b)
{
    return a->n == b->n && (!a->n || (a->keys == b->keys && a->counts == b->counts));
}

#endif
