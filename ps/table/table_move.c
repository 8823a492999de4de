/* Moves rows between shards (table_move.h). A table's range of buckets only ever widens, so rows that have yet to
 * leave can still be found. */
#include "ps/table/table_move.h"

#include <assert.h>
#include <string.h>

#include "ps/table/table_impl.h"

enum status table_widen(struct table *t, struct range buckets, struct error *err)
{
    assert(!t->snapshot);
    changes_stop(t); /* stop tracking, or rows that move away would be published as removed */
    if (buckets.first > t->buckets.first) buckets.first = t->buckets.first;
    if (buckets.end < t->buckets.end) buckets.end = t->buckets.end;
    if (t->n_parts == t->buckets.end - t->buckets.first) TRY(table_add_parts(t, buckets, err));
    t->buckets = buckets;
    return ST_OK;
}

size_t table_stride(const struct table *t)
{
    return t->stride;
}

/* Scans the rows backwards, because the last row fills the gap of a removed one. */
const struct row *table_next_outside(const struct table *t, struct range buckets, size_t *cursor)
{
    assert(!t->snapshot && *cursor <= t->n_rows);
    while (*cursor) {
        const struct row *r = block_row(t->blocks, t->stride, --*cursor);
        if (!range_has(buckets, partition_bucket(r->key))) return r;
    }
    return NULL;
}

enum status table_adopt(struct table *t, const struct row *r, struct row_usage usage, float *scratch, struct error *err)
{
    struct row *copy;
    TRY(table_insert(t, r->key, table_read(t, r, scratch, NULL), &copy, err));
    memcpy(copy->values, r->values, t->n_values * sizeof *r->values);
    return table_set_usage(t, copy, usage, err);
}
