/* Merges lists of embedding keys by a tournament tree. They are sorted by hash bucket (partition.h), and then by key.
 * A key is hashed once, and costs one comparison for each doubling of the lists. Equal keys come in the order of
 * their lists.
 *
 *   for (size_t i = 0; i < n; i++) key_merge_set(&m, i, keys[i], range[i]);
 *   for (key_merge_begin(&m, n); !key_merge_ended(&m);) ... key_merge_take(&m) ...
 *
 * One thread owns a merge. */
#ifndef MTPS_NET_KEY_MERGE_H
#define MTPS_NET_KEY_MERGE_H

#include "common/base/compiler.h"
#include "common/base/mem.h"
#include "common/base/partition.h"

/* A number by which keys are sorted. From the highest bits down: the key's hash bucket in 32 bits, the key in 64,
 * and the index of its list in 32. */
typedef __uint128_t key_rank;
#define KEY_RANK_END ((key_rank)N_BUCKETS << 96)

/* The prefetch distance in each merged list, in elements. The processor itself prefetches fewer streams than there
 * are lists. */
enum { KEY_MERGE_AHEAD = 16 };

struct key_merge {
    size_t n;
    struct key_list {
        const uint64_t *keys;
        size_t first, at, end;
        key_rank next; /* the sort value of the key after `at`, computed early to hide the hash's latency */
    } * lists;
    key_rank *tree; /* [2 n] a tournament: node i is the lesser of nodes 2 i and 2 i + 1; list i is leaf n + i */
};

/* The list that a key comes from, and its index there. */
struct key_source {
    size_t list, index;
};

/* Allocates a merge of up to so many lists. The arena owns its memory and remembers a failure. */
static inline void key_merge_make(struct arena *a, size_t most_lists, struct key_merge *m)
{
    ARENA_ARRAY(a, m->lists, most_lists);
    ARENA_ARRAY(a, m->tree, 2 * most_lists + 2);
}

static inline void key_merge_set(struct key_merge *m, size_t list, const uint64_t *keys, struct range taken)
{
    m->lists[list] = (struct key_list){keys, taken.first, taken.first, taken.end, 0};
}

ALWAYS_INLINE key_rank key_merge_rank(const struct key_list *l, size_t list, size_t index)
{
    if (index >= l->end) return KEY_RANK_END;
    const uint64_t key = l->keys[index];
    return (key_rank)partition_bucket(key) << 96 | (key_rank)key << 32 | list;
}

/* Returns the lesser of two sort values, without a branch. Either is as likely as the other, so a branch would be
 * mispredicted half of the time. */
ALWAYS_INLINE key_rank key_merge_least(key_rank a, key_rank b)
{
    const key_rank difference = a - b;
    return b + (difference & (key_rank)((__int128_t)difference >> 127));
}

static inline void key_merge_begin(struct key_merge *m, size_t n)
{
    m->n = n;
    m->tree[1] = KEY_RANK_END;
    for (size_t i = 0; i < n; i++) {
        struct key_list *l = &m->lists[i];
        m->tree[n + i] = key_merge_rank(l, i, l->at);
        l->next = key_merge_rank(l, i, l->at + 1);
    }
    for (size_t i = n; i-- > 1;) m->tree[i] = key_merge_least(m->tree[2 * i], m->tree[2 * i + 1]);
}

ALWAYS_INLINE bool key_merge_ended(const struct key_merge *m)
{
    return m->tree[1] >= KEY_RANK_END;
}

/* The least key of a merge that has not ended. */
ALWAYS_INLINE uint64_t key_merge_key(const struct key_merge *m)
{
    return (uint64_t)(m->tree[1] >> 32);
}

/* Returns the index of the first list that has the least key, or 0 once the merge has ended. */
ALWAYS_INLINE size_t key_merge_list(const struct key_merge *m)
{
    return (uint32_t)m->tree[1];
}

ALWAYS_INLINE bool key_merge_is_at(const struct key_merge *m, uint64_t key)
{
    return !key_merge_ended(m) && key_merge_key(m) == key;
}

/* Removes the least key from the merge, and returns its list and its index there. */
ALWAYS_INLINE struct key_source key_merge_take(struct key_merge *m)
{
    key_rank *tree = m->tree;
    const size_t list = key_merge_list(m);
    struct key_list *l = &m->lists[list];
    const size_t index = l->at++;
    PREFETCH(l->keys + index + KEY_MERGE_AHEAD);
    key_rank least = l->next;
    l->next = key_merge_rank(l, list, index + 2);
    for (size_t node = m->n + list; node > 1; node /= 2) {
        tree[node] = least;
        least = key_merge_least(least, tree[node ^ 1]);
    }
    tree[1] = least;
    return (struct key_source){list, index};
}

#endif
