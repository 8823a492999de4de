/* Tracks the keys whose rows were updated or removed, for publishing. A table tracks
 * nothing until its keys are listed for the first time. Steps count as a row's last_step
 * does (table.h). */
#ifndef MTPS_PS_TABLE_CHANGES_H
#define MTPS_PS_TABLE_CHANGES_H

#include "common/base/row_filter.h"
#include "ps/table/table.h"

struct changed_keys {
    uint64_t *keys; /* in no order; a key may occur several times */
    size_t n, capacity;
    uint64_t since; /* a row is in `keys` already if its last_step is at least this; 0: not tracking */
    struct row_filter filter;
};

/* Lists a key as changed. The table calls it only while it tracks. Tracking stops when memory is short, or when the
 * list would be much longer than the table. */
void changes_add(struct table *t, uint64_t key);
/* Lists those of rows[n] as changed that are not listed yet. Call it before their update. Some may be NULL. */
void changes_add_rows(struct table *t, size_t n, struct row *const *rows);
void changes_stop(struct table *t);

/* Sets the filter, such as a maximum age, that says which embedding rows changes_take() leaves out. Rows that have
 * become too old since the last call are listed as changed, so that the next version can remove them. Finding them
 * takes a pass over the table.
 *
 * The filter's min_step may rise at any time. Any other change of it requires that the next changes_take() asks for
 * all keys. */
void changes_set_filter(struct table *t, struct row_filter filter);
/* Replaces by NULL each of rows[n] that the filter of changes_set_filter() leaves out. */
void changes_filter_rows(const struct table *t, size_t n, struct row **rows);

/* Whether the table has tracked all changed keys since the last changes_take(). It has not after it was loaded, for
 * example. */
bool changes_are_known(const struct table *t);
/* The most keys that changes_take() gives. */
size_t changes_count(const struct table *t, bool all);
/* Copies to `out` the keys changed since the last call, and returns their number. With `all`, it copies every key
 * that passes changes_set_filter(). Tracking then starts anew; `step` is the step of the next update. */
size_t changes_take(struct table *t, bool all, uint64_t step, uint64_t *out);

#endif
