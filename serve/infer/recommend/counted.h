/* The candidates that retrieve.candidates adds to those of the model.
 *
 * Each counter that it names gives a *queue* of items: the user's own, the latest first, or those
 * with the largest values. A request takes from each queue the first items that its rules allow.
 * A counter whose states the bundle lacks gives none. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_COUNTED_H
#define MTPS_SERVE_INFER_RECOMMEND_COUNTED_H

#include "serve/infer/recommend/user.h"

enum {
    COUNTED_OWN = 200,      /* candidates from each list of the user */
    COUNTED_IN_DEMAND = 50, /* candidates from each counter of the item */
    COUNTED_BY_MODEL = 100, /* further candidates that the model finds by default */
    /* The most items that a counter offers as candidates. It bounds the work of a request whose filter and limits
     * refuse most items. */
    COUNTED_DEPTH = 2000
};

/* Fills items->demand with the items in falling order of each item counter in retrieve.candidates, once
 * items->popular is there. The values are those of a request without a time, and only items with a positive one are
 * listed. `earlier` is NULL, or a previous version's items, with the same trained items and values. */
enum status counted_order_items(struct item_index *items, const struct item_index *earlier, struct error *err) MUST_USE;

/* The candidates that counters give to a request. It is a part of a scorer. A zeroed struct is ready. */
struct counted_items {
    struct item_numbers chosen; /* the candidates; an item that several counters give is there several times */
    /* This member and those after it are private. */
    uint64_t *taken; /* a bit for each item that the current counter has given; else all 0 */
};
void counted_close(struct counted_items *c);

/* Fills c->chosen with the candidates from the counters in retrieve.candidates, after user_read_lists(). They stay
 * allowed in `rules`. */
enum status counted_choose(struct counted_items *c, const struct asking_user *user, struct item_rules *rules,
                           struct error *err) MUST_USE;

#endif
