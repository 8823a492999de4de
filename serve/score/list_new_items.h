/* Finds the items that a model knows and the served model does not, only because it has a newer side table. A fair
 * comparison of the two must leave them out. */
#ifndef MTPS_SERVE_SCORE_LIST_NEW_ITEMS_H
#define MTPS_SERVE_SCORE_LIST_NEW_ITEMS_H

#include "serve/infer/recommend/items.h"

/* Whether an item is new: this model (`own`) has it, and the served one does not. An item that this model has learnt
 * from positive rows never counts as new. */
bool list_item_is_new(const struct item_index *own, const struct item_index *served, size_t item);
/* Gives the ids of the items that list_item_is_new() finds, in the arena, for the `excluded` of a query. */
enum status list_new_items(const struct item_index *own, const struct item_index *served, struct arena *arena,
                           struct mtps_value **ids, size_t *n, struct error *err) MUST_USE;

#endif
