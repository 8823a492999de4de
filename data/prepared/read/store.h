/* Rows in memory, transformed and ready for batches. Batches take rows in any order, so each
 * row is one record of 32-bit words:
 *
 *   ids[S'] lengths[M] levels[O] dense[D] labels[K] (weights[K]) (durations[K]) (group[2])
 *   row number[2] items[...] (item weights[...])
 *
 * S' counts the single-valued id features, bucketized ones too, in the configuration's
 * order. Ids are codes into the store's sorted list of each table's keys. */
#ifndef MTPS_DATA_PREPARED_READ_STORE_H
#define MTPS_DATA_PREPARED_READ_STORE_H

#include "data/feature/fit.h"
#include "data/prepared/rows/page.h"

/* The records of a schema with a fit. Stores and threads share one. */
struct record {
    const struct schema *schema;
    const struct fit *fit;
    size_t lengths, levels, dense, labels, weights, durations, group, row,
        items;              /* words */
    size_t *singles;        /* [S'] features */
    uint64_t **bucket_keys; /* [S'] of each bucket, and last that of a missing number */
    struct key_set *level_keys; /* [O] */
    struct arena arena;
};

/* Close it also after a failure. */
enum status record_open(const struct schema *s, const struct fit *fit, struct record *out,
                        struct error *err) MUST_USE;
void record_close(struct record *r);

struct store_table {
    struct key_set set;
    uint64_t *keys; /* [set.n] in (bucket, key) order, once the store is sealed */
    uint32_t *rank; /* [set.n] of the set's members in that order */
    size_t capacity;
};

struct store {
    const struct record *record;
    size_t n; /* rows */
    uint32_t *words;
    size_t n_words, max_words;
    size_t *start; /* [n] each row's first word, if there are lists */
    size_t max_starts, expected;
    struct store_table *tables; /* [n_tables] */
    size_t *longest;            /* [M] items on one row */
    uint32_t *mapped;           /* the words for the values of one column */
    size_t max_mapped;
};

enum status store_create(const struct record *r, struct store **out,
                         struct error *err) MUST_USE;
void store_destroy(struct store *s);
/* Empties the store, which is about to get this many rows. */
void store_clear(struct store *s, size_t expected);
/* Appends rows. The first argument is the store, as for take_slice. */
enum status store_add(void *store, const struct page_slice *rows,
                      struct error *err) MUST_USE;
/* Sorts the keys, after the last rows and before the first batch. */
enum status store_seal(struct store *s, struct error *err) MUST_USE;

static inline uint32_t *store_row(const struct store *s, size_t i)
{
    return s->words + (s->start ? s->start[i] : i * s->record->items);
}

#endif
