/* Finds the lists that stand side by side in a `sequence` block and differ in their lengths. One of
 * them then lacks an entry, and the items beyond that place are paired with the wrong partners. */
#ifndef MTPS_WORKER_CHECKS_LIST_LENGTHS_H
#define MTPS_WORKER_CHECKS_LIST_LENGTHS_H

#include "data/prepared/rows/page.h"
#include "model/blocks/graph.h"

struct list_lengths;
/* Creates the check, which borrows the arguments. *out is NULL if no lists need one. */
enum status list_lengths_create(const struct schema *s, const struct graph *g, struct list_lengths **out,
                                struct error *err) MUST_USE;
void list_lengths_destroy(struct list_lengths *l);

void list_lengths_add(struct list_lengths *l, const struct page_slice *rows);
/* Logs a warning for each pair of parallel list features whose lengths have differed in some row. Each pair gets at
 * most one. */
void list_lengths_warn(struct list_lengths *l);

#endif
