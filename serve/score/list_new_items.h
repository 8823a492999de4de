/* Finds the items that are in a new model's catalogue but not in the served model's, only because the new one has a
 * newer side table. The served model cannot recommend them, so a fair comparison of the two leaves them out. */
#ifndef MTPS_SERVE_SCORE_LIST_NEW_ITEMS_H
#define MTPS_SERVE_SCORE_LIST_NEW_ITEMS_H

#include "serve/infer/recommend/items.h"

/* Whether the new model's catalogue (`own`) has this item only from a newer side table: the served model's catalogue
 * lacks it, and the new model has learnt no positive row with it. */
bool list_item_is_new(const struct item_index *own, const struct item_index *served, size_t item);
/* Gives the ids of the items that list_item_is_new() finds, in the arena, for the `excluded` of a query. */
enum status list_new_items(const struct item_index *own, const struct item_index *served, struct arena *arena,
                           struct mtps_value **ids, size_t *n, struct error *err) MUST_USE;

#endif
