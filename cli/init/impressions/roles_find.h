/* Finds the roles in a log of impressions (roles.h) by names and by values. Private to roles.c. */
#ifndef MTPS_CLI_INIT_IMPRESSIONS_ROLES_FIND_H
#define MTPS_CLI_INIT_IMPRESSIONS_ROLES_FIND_H

#include "cli/init/log/log_reading.h"

struct impression_reading {
    struct log_reading log;
    struct log_role list; /* a column of the table, or `moments` */
    struct event_column *position;
    /* Has a value for each pair of `visitor` and time. Its `column` is NULL. */
    struct event_column moments;
    const struct event_column *visitor; /* the user or the session; may be NULL */
};

/* Fills the roles that no option has named. The table must have been read. The guess is unchanged,
 * because the rows may turn out to be no impressions. */
enum status impression_reading_find(struct impression_reading *r,
                                    struct error *err) MUST_USE;
void impression_reading_close(struct impression_reading *r);

/* Whether nearly all rows with one value of `owner` agree in `c`. False without an owner. */
bool impression_reading_decides(struct impression_reading *r,
                                const struct event_column *owner,
                                const struct event_column *c);

#endif
