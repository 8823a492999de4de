/* The roles of the columns in a log of impressions: rows with labels, each for one item that was shown. */
#ifndef MTPS_CLI_INIT_IMPRESSIONS_ROLES_H
#define MTPS_CLI_INIT_IMPRESSIONS_ROLES_H

#include "cli/init/guess.h"

/* The columns that tell the user, item, time, shown list and position in a log of impressions. The log has at least
 * an item, lists or positions. A column that it lacks is NULL. */
struct guess_impressions {
    const struct guess_column *user, *item;
    const struct guess_column *time;     /* the column that orders the rows (g->when), if it suits data.time */
    const struct guess_column *list;     /* the id of the rows that were shown together */
    const struct guess_column *position; /* the column with the item's position in its list */
    /* Whether the log has lists of items that were shown together. A list's id, g->group, is then the column `list`,
     * or else an expression of the user and the time. */
    bool has_lists;
    bool contiguous;       /* the rows of each shown list are neighbours in the files */
    bool spans_times;      /* the rows of some shown list differ in their time */
    bool may_be_torn;      /* lists are found by time, and a one-row list may be a piece of another */
    double mean_length;    /* the mean rows of a shown list; 0 without lists */
    double user_rows;      /* how many rows the user of a typical row has; 0 without users or items */
    const char *list_text; /* with lists: an expression for each list's id as a text, never missing */
    bool is_user_unsure, is_position_unsure;
};

static inline bool has_lists(const struct guess *g)
{
    return g->impressions && g->impressions->has_lists;
}

/* Finds the columns that group and order any rows with labels (g->group and g->when), and drops columns that leak a
 * label or identify a visit. For a log of impressions it also sets g->impressions and g->survey. ST_USAGE if an
 * option does not fit. */
enum status impressions_read(struct guess *g, const struct guess_request *q, struct error *err) MUST_USE;

/* The first appends data.time and data.user to the draft. The second appends the position column's entry of
 * `features`. The third logs which column has which role. All need g->impressions. */
void impressions_write_roles(const struct guess *g, struct buffer *b);
void impressions_write_position(struct guess *g, struct buffer *b);
void impressions_tell_roles(struct guess *g);

#endif
