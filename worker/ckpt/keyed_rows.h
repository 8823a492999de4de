/* The embedding rows of one table in memory, on their way into or out of a checkpoint. They stay where they were
 * added, and only their keys are sorted. */
#ifndef MTPS_WORKER_CKPT_KEYED_ROWS_H
#define MTPS_WORKER_CKPT_KEYED_ROWS_H

#include <stdbool.h>

#include "common/base/mem.h"

struct keyed_row {
    uint64_t count, last_step;
    float weights[]; /* [dim] */
};

struct keyed_place {
    uint64_t key;
    size_t row;
};

/* The embedding rows of one table in memory, with their keys. To begin, set `name` and `dim`, and zero the rest. */
struct keyed_rows {
    const char *name; /* borrowed */
    size_t dim;
    size_t n_rows;
    struct keyed_place *places; /* [n_places] each key with its row's index; several keys may have one row */
    size_t n_places;
    bool has_count, has_last_step; /* whether the rows have a count and a last_step; if not, these are 0 */
    bool lacks_counts;             /* for some imported row, the number of its id's occurrences is 0 or not given */
    bool has_hashes;               /* the keys were made by hashing ids, and not given as numbers */

    /* The members from here on are private. */
    char **chunks;
    size_t n_chunks, max_chunks, max_places, row_bytes;
    unsigned chunk_bits;
};

/* Adds an uninitialised row with its key. NULL if memory is short. */
struct keyed_row *keyed_rows_add(struct keyed_rows *t, uint64_t key) MUST_USE;
/* Gives a row a further key. False if memory is short. */
bool keyed_rows_add_key(struct keyed_rows *t, struct keyed_place place) MUST_USE;
/* Sorts t->places into a checkpoint's (bucket, key) order. Equal keys keep their order. False if memory is short. */
bool keyed_rows_sort(struct keyed_rows *t) MUST_USE;
void keyed_rows_close(struct keyed_rows *t);

static inline struct keyed_row *keyed_rows_at(const struct keyed_rows *t, size_t row)
{
    const size_t within = row & (((size_t)1 << t->chunk_bits) - 1);
    return (void *)(t->chunks[row >> t->chunk_bits] + within * t->row_bytes);
}

/* Prefetches the embedding row some entries after t->places[place], for a caller who goes through them in order. */
ALWAYS_INLINE void keyed_rows_prefetch(const struct keyed_rows *t, size_t place)
{
    enum { AHEAD = 12, LINE = 64 };
    if (place + AHEAD >= t->n_places) return;
    const char *row = (const char *)keyed_rows_at(t, t->places[place + AHEAD].row);
    for (size_t i = 0; i < t->row_bytes; i += LINE) PREFETCH(row + i);
    PREFETCH(row + t->row_bytes - 1);
}

#endif
