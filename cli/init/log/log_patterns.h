/* What the values of a log show about its columns, whatever their names. */
#ifndef MTPS_CLI_INIT_LOG_LOG_PATTERNS_H
#define MTPS_CLI_INIT_LOG_LOG_PATTERNS_H

#include "cli/init/log/event_table.h"

/* The number of equally frequent values that would have the column's entropy. */
double pattern_variety(const struct event_column *c);
/* The rows of the most frequent value. */
size_t pattern_commonest(const struct event_column *c);
/* Whether the column's numbers grow rarer with their distance from the mean, as quantities do and most ids do not. */
bool pattern_is_amount(const struct event_column *c);

/* Measures how far the column `owner` determines the column `c`: 1 if rows with one value of `owner` always agree in
 * c, and about 0 if they agree as often as any two rows. All pairs of such rows count, so their order does not
 * matter. It is 0 if `owner` is NULL, and if chance could explain a full agreement. */
double pattern_dependence(struct event_table *t, const struct event_column *owner, const struct event_column *c);
/* Whether `c` has few empty cells, or the value of `owner`, such as the item, decides whether its cell is empty. It
 * complements pattern_dependence(), which ignores empty cells. */
bool pattern_decides_gaps(struct event_table *t, const struct event_column *owner, const struct event_column *c);

/* How closely a column resembles a running number within groups of rows, such as 1, 2, 3 for each user's rows or
 * sessions. All members are shares from 0 to 1. */
struct numbering {
    double distinct;    /* distinct numbers in a group, relative to its rows or sessions */
    double consecutive; /* the share of the rows in groups whose numbers have no gaps, as in 1, 2, 3 */
    double rising;      /* the share of the changes, in the table's order, that go up */
};
/* Measures how closely `c` resembles a running number among the rows with one value of the column `owner`, such as a
 * user. If the column `session` is given, it is sessions that `c` should number, and not rows. */
struct numbering pattern_numbering(struct event_table *t, const struct event_column *owner,
                                   const struct event_column *session, const struct event_column *c);

/* Whether the rows of each value stand together in the files. */
bool pattern_is_contiguous(const struct event_table *t, const struct event_column *c);
/* The share of the rows whose number is less than that of the row before in the files. */
double pattern_falls(const struct event_table *t, const struct event_column *c);

/* pattern_is_brief() and pattern_burstiness() need a table that is sorted by `time`. */

/* Whether nearly all rows lie within hours of the first row with the same value. */
bool pattern_is_brief(struct event_table *t, const struct event_column *c, const struct event_column *time);
/* Measures, from -1 to 1, how many more rows with the same value of `c` lie around a row than an hour away from it.
 * It is high for users, who come in visits, and near 0 for items, even for short-lived ones. */
double pattern_burstiness(struct event_table *t, const struct event_column *c, const struct event_column *time);

#endif
