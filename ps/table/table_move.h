/* Moves rows from one shard of a table to another when buckets (hash ranges of keys) are reassigned. A row travels
 * as its bytes in memory, which is safe because all ranks run the same build. No snapshot may be active. */
#ifndef MTPS_PS_TABLE_TABLE_MOVE_H
#define MTPS_PS_TABLE_TABLE_MOVE_H

#include "ps/table/table.h"

/* Lets the table also hold the keys of these buckets (hash ranges of keys). */
enum status table_widen(struct table *t, struct range buckets, struct error *err) MUST_USE;

size_t table_stride(const struct table *t); /* bytes of a row */

/* Gives the next row whose bucket is outside the range, or NULL. *cursor starts at
 * table_rows(). Between calls the caller may remove that row and add others. */
const struct row *table_next_outside(const struct table *t, struct range buckets, size_t *cursor);

/* Inserts a copy of a row from another shard, with the last step and count that table_usage() gave there. scratch
 * has dim floats. */
enum status table_adopt(struct table *t, const struct row *r, struct row_usage usage, float *scratch,
                        struct error *err) MUST_USE;

#endif
