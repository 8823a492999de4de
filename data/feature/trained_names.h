/* Finds the features that the name patterns in a trained model's `features` stand for. */
#ifndef MTPS_DATA_FEATURE_TRAINED_NAMES_H
#define MTPS_DATA_FEATURE_TRAINED_NAMES_H

#include "data/feature/schema_plan.h"

/* The names of a trained model's features that came from a name pattern. v[i] is the feature named like column i of
 * the rows, or NULL. Features whose column the rows lack come after those. */
struct trained_names {
    const char **v; /* [n] the names, with NULL in the gaps; in the schema's arena */
    size_t n;
};

/* Lists the trained model's features that come from a pattern, and that no entry of `features` names itself. The
 * schema needs only its columns. out->v is NULL unless the settings belong to a trained model with patterns. */
enum status trained_names_list(const struct schema *s, struct trained_names *out, struct error *err) MUST_USE;

#endif
