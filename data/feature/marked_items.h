/* Splits a list whose items may be markers with brackets of their own, as in `[PAD] 5 [PAD]`. */
#ifndef MTPS_DATA_FEATURE_MARKED_ITEMS_H
#define MTPS_DATA_FEATURE_MARKED_ITEMS_H

#include "data/feature/values/values.h"

/* Whether the first or the last bracket of the text belongs to one of the markers, and not to the list. */
bool marked_items_end(const struct list_cfg *markers, struct text t);

/* Returns the iterator of values_items(), or that of values_pairs() if `pair` is set. It also gives the markers as
 * items. `markers` may be NULL. */
static inline struct values_items marked_items(struct text t, const char *split, const char *pair,
                                               const struct list_cfg *markers)
{
    const struct values_items items = pair ? values_pairs(t, split, pair) : values_items(t, split);
    if (!markers || !items.quotes || !marked_items_end(markers, values_trim(t))) return items;
    return (struct values_items){.rest = t, .split = split};
}

#endif
