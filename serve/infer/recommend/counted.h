/* The candidates that counters add to those which the retrieval model finds (retrieve.candidates).
 *
 * Each counter that is named there gives a *queue* of items. A list counter of the user, such as a history, gives
 * its items, the latest first. A counter of the item, such as its recent clicks, gives the items with the largest
 * values. A request takes from each queue the first items that its filter and exclusions allow. A counter whose
 * states the bundle lacks gives none. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_COUNTED_H
#define MTPS_SERVE_INFER_RECOMMEND_COUNTED_H

#include "serve/infer/recommend/user.h"

enum {
    COUNTED_OWN = 200,      /* the most candidates from each of the user's lists, such as a history */
    COUNTED_IN_DEMAND = 50, /* the most candidates from each item counter, such as recent clicks */
    COUNTED_BY_MODEL = 100, /* the retrieval model's default number of candidates, beside the counters' */
    /* The most items that a counter offers as candidates. It bounds the work of a request whose filter and limits
     * refuse most items. */
    COUNTED_DEPTH = 2000
};

/* Sorts the items by each item counter in retrieve.candidates, the largest value first, into items->demand.
 * items->popular must be filled before. The counters are read as for a request without a time, and only items with a
 * positive value are listed. `earlier` may be a previous version's items, if its trained items and their values are
 * the same, which saves work; otherwise NULL. */
enum status counted_order_items(struct item_index *items, const struct item_index *earlier, struct error *err) MUST_USE;

/* The candidates that counters give to a request. It is a part of a scorer. A zeroed struct is ready. */
struct counted_items {
    struct item_numbers chosen; /* the candidates; an item that several counters give is there several times */
    /* This member and those after it are private. */
    uint64_t *taken; /* a bit for each item, against duplicates within one counter; all 0 between counters */
};
void counted_close(struct counted_items *c);

/* Fills c->chosen with the candidate items that the counters in retrieve.candidates give, such as the user's history
 * or the most clicked items. Only items that `rules` allow are chosen, and they are not added to the exclusions in
 * `rules`. Call it after user_read_lists(). */
enum status counted_choose(struct counted_items *c, const struct asking_user *user, struct item_rules *rules,
                           struct error *err) MUST_USE;

#endif
