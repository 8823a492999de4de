/* The past items of each test request's user, and two baselines that a feed should beat: the user's own top items,
 * and the popular items that are new to the user. Inside serve/score.
 *
 * The baselines know what the feed knows: the user's rows that the bundle has counted (past_rows.h), the user's
 * histories in the bundle, and the request's events.
 *
 * An item's weight is the number of the user's positive rows with it, which decay with a half-life. That is a
 * quarter of the median time between a user's first and last row. */
#ifndef MTPS_SERVE_SCORE_OWN_ITEMS_H
#define MTPS_SERVE_SCORE_OWN_ITEMS_H

#include "serve/score/list_queries.h"

/* The past items of all users of some test requests (`queries`, which are borrowed). Destroy it also after a
 * failure. */
struct user_pasts;
enum status user_pasts_create(const struct list_queries *queries, struct user_pasts **out, struct error *err) MUST_USE;
void user_pasts_destroy(struct user_pasts *p);

/* The items that the user of one query has had. They are valid until the same thread, a number below
 * queries->n_threads, asks again. */
struct own_items;
struct own_items *own_items_of(struct user_pasts *p, size_t thread, const struct list_query *query);

/* Whether the user has had this item before. The item must be that of one of the test requests' rows. */
bool own_items_have(const struct own_items *own, uint64_t item);

/* Ids of the catalogue. They are valid until the next call of an own_items function that gives such a list. */
struct id_list {
    const struct mtps_value *v;
    size_t n;
};
struct id_list own_items_all(struct own_items *own);
/* Returns a baseline's list: the k items that the user has had most often and most recently. Ties go to the item
 * that is more popular lately. If the user has fewer than k items, popular ones fill the list. */
struct id_list own_items_best(struct own_items *own, size_t k);
/* The k items that are most popular lately, of those that the user has not had. */
struct id_list own_items_popular_others(struct own_items *own, size_t k);

#endif
