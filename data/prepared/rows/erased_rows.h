/* Tells the *old* rows of erased ids, which must not bring them back, from the rows that came later.
 *
 * A row with a time is old up to the id's `until`. Without a time, all of an id's rows are old until a run has
 * *listed* those that it has; afterwards only rows that look like a listed one are. */
#ifndef MTPS_DATA_PREPARED_ROWS_ERASED_ROWS_H
#define MTPS_DATA_PREPARED_ROWS_ERASED_ROWS_H

#include "common/store/ckpt/ckpt_erasure.h"
#include "data/prepared/rows/page.h"

/* How a row relates to the erased ids. A row with several erased ids has the last of these values that applies. */
enum erased_row {
    ERASED_NOT,
    ERASED_NEW,
    ERASED_UNSETTLED, /* it is not yet known which of the id's rows predate its erasure, so this one counts as old */
    ERASED_OLD
};
/* Tells whether a row has an erased id, and whether it came before or after the erasure. `time` is the row's, or
 * NaN. */
enum erased_row erased_row_find(const struct erased_ids *e, const struct page *p, size_t row, double time);

/* Returns a number that names the columns by which the old rows of erased ids are recognised in a log without times.
 * A list of such rows that was made by other columns is void. */
uint64_t erased_rows_kind(const struct schema *s);
/* Lists a row without a time as one that predates the erasure of its ids. Appends an entry of erased_ids.rows for
 * each erased id of the row whose old rows are not listed yet. */
void erased_row_list(const struct erased_ids *e, const struct page *p, size_t row, struct buffer *entries);

#endif
