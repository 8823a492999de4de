/* Finds the models that have learnt a wrong value of a counter. With data.decimal: comma, releases up to 0.13.0 read a
 * counter of 54.781 as 54781 wherever it passed through a text. Such a model now gets 54.781, and must be trained again. */
#ifndef MTPS_DATA_UPGRADE_MISREAD_COUNTERS_H
#define MTPS_DATA_UPGRADE_MISREAD_COUNTERS_H

#include "data/feature/schema.h"

/* Tests quickly whether a model of this build and these keys can have learnt a misread counter at all. */
bool misread_counters_are_possible(const struct data_cfg *data, const char *build);

/* Returns the warning for a model that `build` has trained with the settings `trained`, or NULL if there is none or
 * memory is short. The schema has the model's features, and its arena gets the text. */
const char *misread_counters_warning(const struct schema *s, const struct settings *trained, const char *build);

#endif
