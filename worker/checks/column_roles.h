/* Finds the columns whose rows contradict their role in a model with a retrieval task:
 *
 *   the user's side reads it     but the item decides it, so it tells the model its target
 *   the catalogue has it         but it does not belong to the item
 *   the item's side reads it     but it moves with time, so it tells a row's item from the negatives
 *   only ranking reads it        but it belongs to the item, so recommended candidates lack it
 *
 * The last kind is not added to the catalogue. The rows cannot tell an item's property from a
 * context that limits the items, such as the shelf that a user looks at, which requests must send. */
#ifndef MTPS_WORKER_CHECKS_COLUMN_ROLES_H
#define MTPS_WORKER_CHECKS_COLUMN_ROLES_H

#include "data/prepared/rows/filter.h"
#include "model/assemble/tables.h"

enum { COLUMN_ROLES_ROWS = 32768 }; /* rows that a sample holds */

struct column_roles;
/* Creates the check, which borrows the arguments. *out is NULL if no column needs one. */
enum status column_roles_create(const struct schema *s, const struct model_tables *tables, struct column_roles **out,
                                struct error *err) MUST_USE;
void column_roles_destroy(struct column_roles *c);

/* Makes room for n_rows more rows in the sample. If they do not fit, it begins a new sample. */
void column_roles_expect(struct column_roles *c, uint64_t n_rows);
/* Adds rows to the sample, in the order of the log. They must fit into it. `time` comes from row_expr_open_time(). */
void column_roles_add(struct column_roles *c, const struct page_slice *rows, struct row_expr *time);
/* Logs a warning for each column whose sampled rows contradict its use as a property of the user or the item. Each
 * column gets at most one. */
enum status column_roles_warn(struct column_roles *c, struct error *err) MUST_USE;

#endif
