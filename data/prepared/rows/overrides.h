/* How the record of learnt rows changes what a data set selects. A zeroed struct changes nothing. */
#ifndef MTPS_DATA_PREPARED_ROWS_OVERRIDES_H
#define MTPS_DATA_PREPARED_ROWS_OVERRIDES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* With data.one_pass, a row's number has two parts. Its low ROW_BITS_IN_RANGE bits are the row's index within its
 * byte range of the files, and the higher bits are the index of that range. */
enum { ROW_BITS_IN_RANGE = 40 };

struct row_overrides {
    uint64_t *excluded; /* NULL, or a bit for each parsed row that is never selected */
    /* data.valid.fraction picks the validation rows by their numbers. For that purpose, this entry gives the rows
     * from `row` on the numbers `number`, `number` + 1, and so on. */
    struct split_start {
        uint64_t row, number;
    } * starts; /* [n_starts] renumberings for the validation split, sorted by row */
    size_t n_starts;
    /* With data.one_pass, the time spans whose rows are left out. The bitmap `excluded` cannot serve there, because
     * the rows are not parsed in advance. For rows without a time, `ranges` decides. */
    struct excluded_times {
        double first, last;
    } * times; /* [n_times] the excluded time spans, ascending and disjoint */
    size_t n_times;
    bool *ranges;    /* for each range of the files: its rows without a time are excluded; NULL: none are */
    bool is_unsplit; /* no row goes to validation */
    uint64_t hash;   /* a hash of the members above */
    /* `tested` is NULL, or has a bit for each parsed row, which is set if the row is also among the test rows
     * (learnt/tested_rows.h). Such a row is left out of this data set. */
    uint64_t *tested, tested_hash;
    /* The ids that `mtps forget` has erased, or NULL; borrowed. The rows that they had before the erasure are left
     * out of the data set (erased_rows.h). */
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
