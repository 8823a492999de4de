/* Finds the distinct keys of a sequence and sorts them by (bucket, key).
 *
 *   distinct_reserve() --> the caller fills cells[] --> distinct_find() --> index[], nth[]
 *
 * A zeroed struct is ready for use, by one thread at a time. */
#ifndef MTPS_DATA_PREPARED_READ_DISTINCT_H
#define MTPS_DATA_PREPARED_READ_DISTINCT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/mem.h"

struct distinct {
    uint64_t *cells; /* [n] the sequence of keys, with repeats */
    uint32_t *index; /* [n] for each key in `cells`, its index among the sorted distinct keys */
    uint32_t *nth;   /* [n] for each key in `cells`, how often it has occurred before */
    /* The members from here on are scratch memory. */
    uint32_t *slots, *firsts, *of_first;
    uint64_t *unsorted, *sorted;
    size_t capacity;
    struct arena arena;
};

/* Makes room for a sequence of n keys, without keeping the contents. False when memory is short. */
bool distinct_reserve(struct distinct *d, size_t n) MUST_USE;
void distinct_close(struct distinct *d);

/* Writes the distinct keys of cells[n], and how often each occurs. Returns their number. */
size_t distinct_find(struct distinct *d, size_t n, uint64_t *keys, uint32_t *counts);

#endif
