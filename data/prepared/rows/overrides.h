/* How the record of learnt rows changes what a data set selects. A zeroed struct changes nothing. */
#ifndef MTPS_DATA_PREPARED_ROWS_OVERRIDES_H
#define MTPS_DATA_PREPARED_ROWS_OVERRIDES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* With data.one_pass, a row's number has two parts. So many low bits count the rows within one byte range of the
 * files, and the higher bits are the index of that range. */
enum { ROW_BITS_IN_RANGE = 40 };

/* Hides the labels of some tasks in some rows. Those tasks have learnt the rows already, while others still train on
 * them. */
struct label_mask {
    uint64_t tasks, *rows; /* a bit for each task, and for each parsed row */
};
enum { MOST_MASKED_TASKS = 63 };

struct row_overrides {
    uint64_t *excluded; /* NULL, or a bit for each parsed row that is never selected */
    /* The validation split numbers the rows from `row` on as `number`, `number` + 1, and so on
     * (data.valid.fraction). */
    struct split_start {
        uint64_t row, number;
    } * starts; /* [n_starts] renumberings for the validation split, sorted by row */
    size_t n_starts;
    /* With data.one_pass, the time spans whose rows are left out. The bitmap `excluded` cannot serve there, because
     * the rows are not parsed in advance. For rows without a time, `ranges` decides. */
    struct excluded_times {
        double first, last;
    } * times; /* [n_times] ascending and disjoint */
    size_t n_times;
    bool *ranges;    /* for each range of the files: its rows without a time are excluded; NULL: none are */
    bool is_unsplit; /* no row goes to validation */
    uint64_t hash;   /* a hash of the members above */
    /* NULL, or a bit for each parsed row that is a test row too, and so is never selected (learnt/tested_rows.h). */
    uint64_t *tested, tested_hash;
    /* NULL, or the erased ids, whose rows from before the erasure are never selected (erased_rows.h). They are
     * borrowed. */
    const struct erased_ids *erased;
    bool spares_unsettled;
};

/* How many of the rows [first, end) have their bit set. There are none if `bits` is NULL. */
static inline uint64_t count_row_bits(const uint64_t *bits, uint64_t first, uint64_t end)
{
    uint64_t n = 0;
    for (uint64_t row = first; bits && row < end; row = (row / 64 + 1) * 64) {
        uint64_t word = bits[row / 64] >> row % 64;
        if (end - row < 64) word &= (UINT64_C(1) << (end - row)) - 1;
        n += (uint64_t)__builtin_popcountll(word);
    }
    return n;
}

static inline uint64_t split_number_of(const struct row_overrides *o, uint64_t row)
{
    size_t low = 0;
    for (size_t high = o->n_starts; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (o->starts[middle].row <= row)
            low = middle + 1;
        else
            high = middle;
    }
    return low ? o->starts[low - 1].number + (row - o->starts[low - 1].row) : row;
}

#endif
