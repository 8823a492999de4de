/* The columns of --drop. They are hidden before any stage looks at the rows, so they become no feature, counter or
 * detected label, and are not taken for the user, item or time. A named label or a join may still read one. */
#ifndef MTPS_CLI_INIT_COLUMNS_DROPPED_COLUMNS_H
#define MTPS_CLI_INIT_COLUMNS_DROPPED_COLUMNS_H

#include "cli/init/guess.h"

#define DROPPED_REASON "left out with --drop"

struct raw_columns;

/* Takes the columns of --drop into g->dropped and g->hidden. ST_USAGE if another option uses one of them. */
enum status dropped_columns_take(struct guess *g, const struct guess_request *q, struct error *err) MUST_USE;
/* Gives ST_USAGE unless all dropped columns are among the known ones. */
enum status dropped_columns_check(const struct guess *g, const struct raw_columns *known, struct error *err) MUST_USE;
/* Removes the columns of --drop that are listed in g->hidden from `known`, so that later stages do not see them. */
void dropped_columns_hide(const struct guess *g, struct raw_columns *known);
/* Makes sure that a column of --drop becomes no feature, even though it stays visible because a task's label reads
 * it. Call it after guess_tasks(). */
void dropped_columns_leave_out(struct guess *g);

bool guess_is_dropped(const struct guess *g, const char *name);

#endif
