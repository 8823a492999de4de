/* Tells which rows of an id that `mtps forget` has erased are *old*, from before the erasure. Those must be skipped,
 * or they would bring the id back. Later rows are learnt as usual.
 *
 * A row with a time is old if that is at most the erasure's `until`. In a log without times, all of an id's rows are
 * old until a run has *listed* the ones that exist. From then on, only rows that look like a listed one are. */
#ifndef MTPS_DATA_PREPARED_ROWS_ERASED_ROWS_H
#define MTPS_DATA_PREPARED_ROWS_ERASED_ROWS_H

#include "common/store/ckpt/ckpt_erasure.h"
#include "data/prepared/rows/page.h"

/* How a row relates to the erased ids. A row with several erased ids has the last of these values that applies. */
enum erased_row {
    ERASED_NOT,
    ERASED_NEW,
    ERASED_UNSETTLED, /* the id's rows from before its erasure are not listed yet, so this row is skipped as one */
    ERASED_OLD
};
/* Tells whether a row has an erased id, and whether it came before or after the erasure. `time` is the row's, or
 * NaN. */
enum erased_row erased_row_find(const struct erased_ids *e, const struct page *p, size_t row, double time);

/* In a log without times, the rows that an id had before its erasure are recognised by the values of some columns.
 * This returns a number that identifies that choice of columns. A stored list of such rows is valid only while the
 * number stays the same. */
uint64_t erased_rows_kind(const struct schema *s);
/* In a log without times, records that this row dates from before the erasure of its ids, so that later runs skip it
 * too. It appends an entry for erased_ids.rows to `entries` for each erased id in the row, except ids whose earlier
 * rows are already on record. */
void erased_row_list(const struct erased_ids *e, const struct page *p, size_t row, struct buffer *entries);

#endif
