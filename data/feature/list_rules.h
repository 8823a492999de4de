/* The rules for the list of items that is recommended to a user. Two implementations follow them, and so give the
 * same lists. Evaluation and the guard search the model of a running job (worker/eval/recall.h), and everything else
 * searches a bundle (serve/infer/recommend).
 *
 *   - The items are those of the catalogue, or those that the current side table of items has.
 *   - The items that the user has seen are left out (common/config/seen.h).
 *   - A user is *unknown* if the user tower reads features that are specific to a user, and training has learnt none
 *     of this user's ids in them. Such a user's candidates are the items that are popular lately.
 *   - The candidates are ordered by the first named score or, without one, by the retrieval task's score. Only a
 *     bundle can order them by a named score, so evaluation then uses one (worker/publish/served_recall.h). */
#ifndef MTPS_DATA_FEATURE_LIST_RULES_H
#define MTPS_DATA_FEATURE_LIST_RULES_H

#include "data/feature/schema.h"

/* Whether a feature is specific to a user, and not shared by many as the hour or the country is. */
bool list_is_personal(const struct schema *s, size_t feature);

/* Whether an embedding row has been trained, that is, differs from its initial values. Its existence does not show
 * that: training makes a row for every id that it meets, even in examples that give no gradient. `rounding` is the
 * error of a stored row, as a share of its largest value. */
bool list_is_learnt(const float *row, const float *initial, size_t dim, float rounding);

/* Returns the key that orders items by popularity, the largest first; ties go by their positions in the catalogue.
 * `lately` is the weight of an item's latest rows, and `count` the number of all its rows. */
uint64_t list_popularity(float lately, uint64_t count);

#endif
