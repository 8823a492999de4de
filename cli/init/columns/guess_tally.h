/* Counts of distinct values, up to a limit of how many. Not thread-safe. */
#ifndef MTPS_CLI_INIT_COLUMNS_GUESS_TALLY_H
#define MTPS_CLI_INIT_COLUMNS_GUESS_TALLY_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/containers/sets.h"
#include "common/base/status.h"

struct tally_value {
    double number; /* what it reads as, or NaN */
    uint64_t n;    /* occurrences */
};

struct value_tally {
    struct tally_value *v; /* [n] in order of appearance */
    double *sums;          /* [n, width] the caller's sums per value */
    size_t n, capacity, sums_capacity, limit, width;
    struct key_set keys; /* [n] hashes of the texts */
    uint64_t n_more; /* occurrences of values beyond the limit */
};

/* A column's share of a budget of distinct values, kept within sensible bounds. */
size_t tally_limit(size_t share);
void tally_init(struct value_tally *t, size_t limit, size_t width);
void tally_close(struct value_tally *t);
/* Count one occurrence. *place: among v, SIZE_MAX when it is beyond the limit. */
enum status tally_add(struct value_tally *t, uint64_t key, double number, size_t *place,
                      struct error *err) MUST_USE;

#endif
