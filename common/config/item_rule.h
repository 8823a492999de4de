/* The elements of a list feature that its `missing` key declares missing (data/feature/missing_items.h). */
#ifndef MTPS_CONFIG_ITEM_RULE_H
#define MTPS_CONFIG_ITEM_RULE_H

#include "common/config/settings.h"

/* Whether the feature splits texts into ids, and has a `missing` value that could be one of those ids. */
static inline bool item_rule_matters(const struct feature_cfg *f)
{
    if (!f->has_missing || f->bucketize || !(f->split || f->weight_split)) return false;
    for (size_t i = 0; i < f->missing.n; i++)
        if (*f->missing.v[i]) return true;
    return false;
}

/* Returns the id that replaces a missing element of a list, so that the list stays aligned with others. */
static inline const char *item_rule_filler(enum key_kind key)
{
    return key == KEY_UINT64 ? "18446744073709551615" : "(missing)";
}

#endif
