/* The items that the user of a query has had, and the two simple lists that a feed should beat. Inside
 * serve/score.
 *
 * They know what the feed knows: the user's rows that the bundle has taken in (past_rows.h), the bundle's
 * lists of the user's items, and the query's events.
 *
 * An item's weight is the number of the user's positive rows with it, which fade with a half-life. That is a
 * quarter of the median time between a user's first and last row. */
#ifndef MTPS_SERVE_SCORE_OWN_ITEMS_H
#define MTPS_SERVE_SCORE_OWN_ITEMS_H

#include "serve/score/list_queries.h"

/* The items that the users of some queries have had. The queries are borrowed. Destroy it also after a failure. */
struct user_pasts;
enum status user_pasts_create(const struct list_queries *queries, struct user_pasts **out, struct error *err) MUST_USE;
void user_pasts_destroy(struct user_pasts *p);

/* The items that the user of one query has had. They are valid until the same thread, a number below
 * queries->n_threads, asks again. */
struct own_items;
struct own_items *own_items_of(struct user_pasts *p, size_t thread, const struct list_query *query);

/* Whether the user has had this item, which is that of a row of the queries. */
bool own_items_have(const struct own_items *own, uint64_t item);

/* Ids of the catalogue. They are valid until the next call of an own_items function that gives such a list. */
struct id_list {
    const struct mtps_value *v;
    size_t n;
};
struct id_list own_items_all(struct own_items *own);
/* Returns the k items that the user has had most often and most recently, filled up with those that are popular
 * lately. Popularity also decides ties. */
struct id_list own_items_best(struct own_items *own, size_t k);
/* The k items that are most popular lately, of those that the user has not had. */
struct id_list own_items_popular_others(struct own_items *own, size_t k);

#endif
