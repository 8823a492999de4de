/* Answers the pulls (requests for embedding rows) of one worker or relay from one shard, and remembers the rows that
 * it found. The keys of a pull come back with their gradients, in the next message or, with staleness, a few later.
 * That push finds its rows here without a look-up, and a new row gets the initial weights that were drawn for its
 * pull.
 *
 * The record only saves time: a push whose keys match no pull looks its rows up. */
#ifndef MTPS_PS_PULLS_H
#define MTPS_PS_PULLS_H

#include "common/base/containers/buffer.h"
#include "ps/table/table.h"

/* The keys that one pull asked of one table in this shard, and the embedding rows found. */
struct pulled_table {
    size_t n;
    uint64_t *keys;    /* [n] a copy of the pulled keys, which tables with the same keys share */
    struct row **rows; /* [n] each key's embedding row; NULL if it had none */
    /* [n] each key's initial weights; set only if they are random and the key had no row */
    const float **initial;
    uint64_t moves;    /* table_moves() at the pull; `rows` is valid while that stays the same */
    size_t earlier;    /* the nearest earlier table with the same keys in this pull; else its own index */
    uint32_t *numbers; /* [n] each key's row number, for reuse by tables with the same keys; or NULL */
    bool has_numbers;
};

struct pull {
    struct pulled_table *tables; /* [n_tables] */
    struct buffer memory;        /* holds the tables' arrays */
};

/* The newest pulls, in a ring. */
struct pulls {
    struct pull *ring; /* [depth] */
    size_t depth, n_tables, oldest;
};

/* Makes a ring that remembers `depth` pulls until their gradients are pushed. The arena owns the ring and remembers
 * a failure; pulls_close() frees the rest. */
void pulls_make(struct arena *a, size_t depth, size_t n_tables, struct pulls *p);
void pulls_close(struct pulls *p);

/* The keys that a worker or relay wants from one embedding table, and where their weights go. */
struct pull_request {
    size_t n;
    const uint64_t *keys;
    float *weights; /* [n, dim] */
};

/* Copies the weights for requests[n_tables] from tables[n_tables]. A key without a row gets its initial weights, and
 * stays without a row. The pull is remembered in place of the oldest one. */
enum status pulls_answer(struct pulls *p, struct table *const *tables, const struct pull_request *requests,
                         struct error *err) MUST_USE;

/* Prefetches the first embedding rows of each table in the oldest remembered pull, whose gradients arrive next. */
void pulls_prefetch(const struct pulls *p, struct table *const *tables);

/* The record of the pull that had exactly these keys in this table, or NULL. */
const struct pulled_table *pulls_recall(const struct pulls *p, size_t table, size_t n, const uint64_t *keys);

/* `p` describes what a remembered pull has fetched from one embedding table. This returns the same description for
 * the table that comes `tables` places later in that pull, provided that it was asked for the same keys. Returns
 * NULL otherwise, or if p is NULL. */
static inline const struct pulled_table *pulls_recall_later(const struct pulled_table *p, size_t tables)
{
    return p && p[tables].n == p->n && p[tables].keys == p->keys ? p + tables : NULL;
}

#endif
