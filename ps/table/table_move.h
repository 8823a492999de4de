/* Rows that go from one shard of a table to another when buckets change their owner. A row
 * travels as the bytes it has in memory: all ranks have the same build. None of this while a
 * cut is saved. */
#ifndef MTPS_PS_TABLE_TABLE_MOVE_H
#define MTPS_PS_TABLE_TABLE_MOVE_H

#include "ps/table/table.h"

/* From now on the table may hold keys of these buckets, too. */
enum status table_widen(struct table *t, struct range buckets,
                        struct error *err) MUST_USE;

size_t table_stride(const struct table *t); /* a multiple of 8 */

/* The next row whose bucket is not among these; NULL when none is left. *cursor is
 * table_rows() at first. Between calls that row may be removed, and others added. */
const struct row *table_next_outside(const struct table *t, struct range buckets,
                                     size_t *cursor);

/* Adds a copy of a row of another shard. room[dim]: scratch. */
enum status table_adopt(struct table *t, const struct row *r, float *room,
                        struct error *err) MUST_USE;

#endif
