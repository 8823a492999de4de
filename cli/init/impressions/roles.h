/* The roles of the columns in a log of impressions: rows with labels, each for one item that was shown. */
#ifndef MTPS_CLI_INIT_IMPRESSIONS_ROLES_H
#define MTPS_CLI_INIT_IMPRESSIONS_ROLES_H

#include "cli/init/guess.h"

/* A log has an item or lists, or both. The column of a role that it lacks is NULL. */
struct guess_impressions {
    const struct guess_column *user, *item;
    const struct guess_column *time;     /* g->when, if it can be data.time */
    const struct guess_column *list;     /* the id of the rows that were shown together */
    const struct guess_column *position; /* of the item in its list */
    /* g->group tells the lists apart: it is `list`, or else an expression of the user and the time. */
    bool has_lists;
    bool contiguous;    /* the rows of a list are neighbours in the files */
    double mean_length; /* in rows; 0 without lists */
};

#endif
