/* Splits a list whose items may be markers of missing values with brackets of their own, as in `[PAD] 5 [PAD]`. */
#ifndef MTPS_DATA_FEATURE_MARKED_ITEMS_H
#define MTPS_DATA_FEATURE_MARKED_ITEMS_H

#include "data/feature/values/values.h"

/* Whether the first or the last bracket of the text belongs to a marker of missing values, such as [PAD], and not to
 * the list. */
bool marked_items_end(const struct list_cfg *markers, struct text t);

/* Returns an iterator over a list's items, as values_items() does, or values_pairs() if `pair` is set. A marker of
 * missing values in brackets, such as [PAD], is given as an item. `markers` may be NULL. */
static inline struct values_items marked_items(struct text t, const char *split, const char *pair,
                                               const struct list_cfg *markers)
{
    const struct values_items items = pair ? values_pairs(t, split, pair) : values_items(t, split);
    if (!markers || !items.quotes || !marked_items_end(markers, values_trim(t))) return items;
    return (struct values_items){.rest = t, .split = split};
}

#endif
