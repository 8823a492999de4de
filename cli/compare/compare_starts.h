/* The starts that `mtps compare --from` tries. Each is a command line of `mtps train --from`, which its runs get as it
 * is, so a start cannot differ from what that command makes of it. All are tested on the same rows. */
#ifndef MTPS_CLI_COMPARE_COMPARE_STARTS_H
#define MTPS_CLI_COMPARE_COMPARE_STARTS_H

#include "cli/compare/compare_planner.h"

struct compare_start {
    const char *label;
    struct next_run next;
    struct key_changes keys; /* the settings that only this start changes */
};

/* Chooses the test rows, and gives the settings of the first start (settings_destroy). */
enum status starts_open(struct planner *p, struct settings **out) MUST_USE;

/* Fills p->starts. Without --load and with nothing `is_varied`, it lists all that training accepts, and logs why it
 * leaves out the others. *labels has their labels as the values of the key "load". */
enum status starts_list(struct planner *p, bool is_varied, struct vary *labels) MUST_USE;

/* Turns a cell with the keys of the command line into one of this start. A NULL label stands for the first start. */
enum status starts_apply(struct planner *p, const char *label, struct compare_cell *cell) MUST_USE;

#endif
