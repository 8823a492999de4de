/* Finds the columns whose values in the log contradict their use in a model with a retrieval task:
 *
 *   the user tower reads it     but the row's item determines it, so it leaks the target
 *   the catalogue stores it     but it is no property of the item
 *   the item tower reads it     but it changes with time, which gives the row's item away among the negatives
 *   only ranking reads it       but it is a property of the item, so recommended candidates lack it
 *
 * A column of the last kind is only reported, and not added to the catalogue. It may instead be a context that limits
 * the items, such as the shelf that a user looks at, which requests must send. The rows cannot tell the two apart. */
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
