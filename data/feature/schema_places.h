/* The step of building a schema that decides where in a parsed row each feature's values are stored. */
#ifndef MTPS_DATA_FEATURE_SCHEMA_PLACES_H
#define MTPS_DATA_FEATURE_SCHEMA_PLACES_H

#include "data/feature/schema_plan.h"

/* Lists the embedding tables of the named features, and gives each feature its kind, width and place in a row. */
enum status schema_place_features(struct schema *s, struct error *err) MUST_USE;

#endif
