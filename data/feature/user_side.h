/* Checks that the user's tower of a retrieval task reads nothing of the item, since the user's vector is computed
 * before any item is chosen. */
#ifndef MTPS_DATA_FEATURE_USER_SIDE_H
#define MTPS_DATA_FEATURE_USER_SIDE_H

#include "data/feature/item_columns.h"

/* ST_USAGE if a feature with user_side[feature] is computed from one of the item's columns
 * (column_sources.h). */
enum status user_side_check(const struct item_columns *item, const struct schema *s, const bool *user_side,
                            struct error *err) MUST_USE;

#endif
