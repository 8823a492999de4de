/* Drafts a retrieval task for a log of users and items without labels. These functions replace the stages of `mtps
 * init` that deal with labels (guess_impl.h). Private to cli/init. */
#ifndef MTPS_CLI_INIT_RETRIEVAL_GUESS_RETRIEVAL_H
#define MTPS_CLI_INIT_RETRIEVAL_GUESS_RETRIEVAL_H

#include "cli/init/guess.h"

struct guess_role {
    struct guess_column *column; /* NULL: the log has no such column */
    const char *why;             /* why the column was chosen; NULL: it is a guess from the values */
};

/* Columns with the same use. The guess owns the array. */
struct guess_columns {
    struct guess_column **v;
    size_t n;
};

/* ---- kinds of events ---- */

enum { GUESS_BEHAVIOURS = 16 }; /* the most kinds of events in a draft */

/* One kind of event, such as "cart". */
struct guess_behaviour {
    const char *value; /* the kind of event, as the log mostly writes it */
    const char *label; /* an expression that is true for successful events of this kind */
    const char *test;  /* `label`, but false for guests, bots and placeholder items */
    const char *name;  /* a valid task name that no column or other behaviour has */
    double rows;       /* how many rows of --data pass the filter `test` and name an item */
    bool is_positive;  /* false for dislikes, removals, refunds and mere impressions */
    /* Whether the feed stops recommending an item to a user after an event of this kind. It does not if users often
     * go on to a more important behaviour with that item, as from cart to purchase, or often come back to the same
     * items. */
    bool makes_seen;
    /* after[k] is the share of this behaviour's rows whose user had the same item in a
     * strictly earlier row of behaviour k. */
    double after[GUESS_BEHAVIOURS];
};

/* ---- what was measured ---- */

enum { GUESS_QUANTILES = 1000 };

/* Statistics of the interaction log that --data names, without the rows of guests, bots and placeholder items. A
 * large log is measured on a sample of its users, and the counts are scaled up. Times have the unit of the
 * expression guess_retrieval.seconds. */
struct guess_log {
    double rows, users, items;
    /* The quantiles of the training rows' times: k / GUESS_QUANTILES of the rows lie before times[k], so times[0] is
     * the first time and times[GUESS_QUANTILES] the last. Rows that the draft holds out do not count. All are 0 if
     * the log has no order. */
    double times[GUESS_QUANTILES + 1];
    /* Whether the column that orders the events is comparable between users, as a clock is. It is false for a
     * position that starts again with each user. */
    bool is_interleaved;
    /* The share of rows whose user had the same item in an earlier row of any kind. */
    double repeat_share;
    /* How often users return to items. Of the distinct items that a user has in the newest tenth of the log, it is
     * the share that the same user also had earlier, averaged over the users with earlier rows. For sessions, and
     * for a log whose times cannot be compared between users, the newest tenth of each user's own rows is taken
     * instead. */
    double return_share;
    /* For how many seconds an item typically stays in use: the median age of the item over the log's newer rows. An
     * item's age counts from the time by which it had collected a tenth of its earlier rows. The value is INFINITY
     * if the log has no real timestamps, or if the newer rows mostly have items that were there when the log began. */
    double lifetime;
};

/* ---- all that is known of a log ---- */

struct guess_retrieval {
    struct guess_role user, item;
    /* A session or basket of the user. If the log has no user, the session's column is in `user`, this member is
     * empty, and user_is_session is set. */
    struct guess_role session;
    bool user_is_session;

    struct guess_role time; /* the event's own time, or its position */
    const char *order;      /* the column `time` as data.time names it; NULL: the rows have no order */
    bool is_real_time;      /* rows are ordered by real timestamps, so "12 h" has a meaning */
    /* `order` as a number for arithmetic and comparisons: seconds since 1970 if is_real_time,
     * and otherwise the column's own units. NULL without an order. */
    const char *seconds;
    /* The start of the session, for data.time, if the files are sorted by it and not by the
     * event's own time. Otherwise NULL. */
    const char *file_order;

    struct guess_role event; /* the kind of event */
    /* The positive behaviours come first, from the one that matters least to the one that
     * matters most, though --goal may name any of them. There are none without `event`. */
    struct guess_behaviour behaviours[GUESS_BEHAVIOURS];
    size_t n_behaviours;
    const struct guess_behaviour *goal; /* the behaviour that matters most; NULL without `event` */
    const char *goal_why;               /* the reason why it is the goal */
    /* A filter that drops the rows of guests' ids, bots and placeholder items, or NULL if there are none. The draft
     * writes it as the `where` of the data sources and of every counter. It cannot be part of the label, which must
     * not read ids. */
    const char *usable;
    bool has_false_users; /* some user ids are guests or bots, whose rows the filters drop */
    const char *label;    /* a task's label: true for positive rows; NULL: all rows are */
    const char *positive; /* a counter's filter for positive rows of real users and items; NULL: all */
    bool repeats;         /* users come back to the same items, so none is left out as seen */
    /* A filter for the rows after which their item counts as seen, and is no longer recommended to the user. NULL
     * means all rows, or no row if `repeats` is set. */
    const char *seen;

    /* The next three members list further id columns of the log, by what they describe. They are no features
     * (GUESS_OUT) until the feed's plan sets their kind to GUESS_ID. Those of event_context may be unknown until the
     * event has happened, and so at the time of a request. */
    struct guess_columns user_context;  /* few values, constant in a session: a device */
    struct guess_columns event_context; /* few values, changing with events: a referrer */
    struct guess_columns item_columns;  /* constant for an item: a category */

    const struct join_cfg *items;       /* the side table of the items; NULL: none */
    struct guess_columns item_features; /* the ids and lists of the items' table, which are features */
    bool content_tells_popularity;      /* the content predicts the popularity of held-out items */

    struct guess_log log;
};

/* The time before which this share (0 to 1) of the training rows lies. */
static inline double guess_time_before(const struct guess_log *log, double share)
{
    return log->times[(size_t)(share * GUESS_QUANTILES + 0.5)];
}

/* Whether items live for hours, so that a model must follow the log to stay useful. */
static inline bool guess_is_short_lived(const struct guess_log *log)
{
    return log->lifetime < 2 * 86400;
}

/* ---- guess_roles.c ---- */

/* Sets g->retrieval and its task if the options ask for retrieval, or if the data are a log of events without a
 * label. It then also decides the kinds of the columns, and which rows to hold out. Otherwise it changes nothing. It
 * needs the columns' statistics. ST_USAGE if it is unclear which column is the user, the item or the like. */
enum status guess_roles(struct guess *g, const struct guess_request *q, struct error *err) MUST_USE;

#endif
