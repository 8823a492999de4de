/* The usual names of the columns of a log of events, and of its kinds of events. */
#ifndef MTPS_CLI_INIT_COLUMNS_GUESS_VOCABULARY_H
#define MTPS_CLI_INIT_COLUMNS_GUESS_VOCABULARY_H

#include "cli/init/guess.h"

enum column_role {
    ROLE_USER,
    ROLE_ITEM,
    ROLE_SESSION, /* a session or a basket */
    ROLE_TIME,
    ROLE_POSITION,
    ROLE_EVENT, /* the kind of event */
    ROLE_LIST,  /* a list of items that were shown together */
    N_ROLES
};

enum name_match {
    NAME_OTHER,
    NAME_QUALIFIED, /* other words come first, as in click_article_id */
    NAME_PLAIN      /* a plain name for the role: visitorId, customer_no, sku */
};

/* How well a column's name fits the role. A name may fit several: order_number. */
enum name_match name_says(const char *name, enum column_role role);
bool name_tells_role(const char *name);
/* Whether some column of the log, and not of a side table, has a usual name for the role, such as user_id for the
 * user. */
bool guess_has_name_of(const struct guess *g, enum column_role role);
/* Whether the name is that of a column with the position at which an item was shown. */
bool name_tells_place(const char *name);
/* Whether the name speaks of later events, as from_end and next_page do. */
bool name_tells_future(const char *name);
/* Whether a date with this name may be the one on which an item or a user appeared. */
bool name_tells_origin(const char *name);
/* Like name_tells_origin(), but false for names such as first_sale, which may tell when an outcome began. */
bool name_tells_creation(const char *name);
/* Whether a column's name suggests the time of the row's own event, as `date` and `event_time` do. */
bool name_tells_time_of_event(const char *name);
/* Whether it is the name of a week, a month or a longer period, such as week_no. */
bool name_tells_period(const char *name);
/* Whether the name speaks of what the user did with a list of shown items, as read_time and next_page do. */
bool name_tells_reaction(const char *name);
/* Whether the name is that of a flag for items that the user had before. */
bool name_tells_repeat(const char *name);

/* Whether the name is that of something that many users share, such as a country or a browser. */
bool name_tells_context(const char *name);

/* How a column may tell that an event went badly. */
enum verdict {
    VERDICT_NONE,
    VERDICT_RATING,   /* a low value or a no is a failure: stars, thumbs, success */
    VERDICT_QUANTITY, /* a quantity; a negative one marks a failure, such as a return */
    VERDICT_STATUS,   /* a status in words, some of which mean a failure */
    VERDICT_FAILED    /* the event has failed if the cell has a yes or a time: is_returned, cancelled_at */
};

enum verdict name_tells_verdict(const char *name);
/* Whether a status or a rating in words is a failure or a dislike. */
bool text_tells_failure(const char *text);

enum id_look {
    ID_PLAIN,
    ID_SUSPECT_NUMBER, /* 0, -1 and 9999 may be real ids */
    ID_SUSPECT_WORD,   /* guest_7 and talbot may be real ids */
    ID_PLACEHOLDER     /* a text that stands for no id: guest, (not set), a UUID of zeros */
};

enum id_look id_look_of(const char *id, bool is_user);

/* What a kind of event says of the user's interest. Later values matter more. */
enum interest {
    INTEREST_AGAINST, /* the user rejects the item: dislike, remove_from_cart, refund */
    INTEREST_NONE,    /* the event shows no interest: impression, skip, payment_failed */
    INTEREST_VIEW,
    INTEREST_CLICK,
    INTEREST_UNKNOWN, /* the word is not known */
    INTEREST_ENGAGED, /* the user engages with the item: finish, comment, share */
    INTEREST_LIKE,
    INTEREST_CART,
    INTEREST_CHECKOUT,
    INTEREST_PURCHASE
};

enum interest interest_of(const char *kind);

/* Whether the name is that of a list of shown items, or of the items that were chosen from it. */
bool name_tells_shown(const char *name);
bool name_tells_chosen(const char *name);
/* Whether the name is that of a statistic, a price or a category, which are known before the user reacts. */
bool name_tells_known(const char *name);
/* Whether a column's name speaks of a user's action, such as `watched` or `dwell`. It does not if another of its
 * words, such as `avg` or `count`, marks a statistic or a category. */
bool name_tells_deed(const char *name);

#endif
