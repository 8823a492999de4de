/* The starts that `mtps compare --from` tries: ways to begin from the old model, such as loading all of it or
 * nothing. Each is a command line of `mtps train --from`, which its runs get unchanged, so they train exactly as
 * that command would. All are tested on the same rows. */
#ifndef MTPS_CLI_COMPARE_COMPARE_STARTS_H
#define MTPS_CLI_COMPARE_COMPARE_STARTS_H

#include "cli/compare/compare_planner.h"

struct compare_start {
    const char *label;
    struct next_run next;
    struct key_changes keys; /* the settings that only this way to start from the old model changes */
};

/* Prepares `mtps compare --from`, which compares ways to start from an old model. It chooses the test rows that all
 * of them share, and gives the settings of the first way. Free those with settings_destroy(). */
enum status starts_open(struct planner *p, struct settings **out) MUST_USE;

/* Fills p->starts with the ways to begin from the old model. Without --load, and unless `is_varied`, it lists all
 * that training accepts, and logs why it leaves out the others. *labels gets their labels as the values of the key
 * "load". */
enum status starts_list(struct planner *p, bool is_varied, struct vary *labels) MUST_USE;

/* Makes a cell start from the old model in the way that has this label in p->starts, or in the first way if the
 * label is NULL. It adds that way's configuration keys to the cell, which must have only those of the command line
 * so far. */
enum status starts_apply(struct planner *p, const char *label, struct compare_cell *cell) MUST_USE;

#endif
