/* Detects a log with one row for each list of shown items, whose cells hold the shown items and the chosen ones. */
#ifndef MTPS_CLI_INIT_IMPRESSIONS_SHOWN_LISTS_H
#define MTPS_CLI_INIT_IMPRESSIONS_SHOWN_LISTS_H

#include "cli/init/guess.h"

/* Detects a log with one row for each list, after guess_layout(). It then sets `items` of the sources, so that all
 * later stages read one row for each shown item, and completes q->item and q->labels. Each list of chosen items
 * becomes a column of 0 and 1 under its own name. ST_USAGE if `items` cannot read the labels. */
enum status shown_lists_find(struct guess *g, struct guess_request *q, struct error *err) MUST_USE;

/* Leaves out of the draft each column of chosen items, such as the clicked ones, that has not become a task's label.
 * It runs after guess_tasks(). */
void shown_lists_drop_unused(struct guess *g);

/* Appends the key `items` to the YAML mapping of a data source, if the source has that setting. */
void shown_lists_write(const struct items_cfg *items, struct buffer *b);

#endif
