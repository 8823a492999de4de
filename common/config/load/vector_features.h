/* A vector feature has the name of a side table's column of vectors, and looks them up in a table
 * (docs/reference/vectors.md). Users may treat it like the dense feature of that name. */
#ifndef MTPS_CONFIG_LOAD_VECTOR_FEATURES_H
#define MTPS_CONFIG_LOAD_VECTOR_FEATURES_H

#include "common/config/config.h"

/* Rewrites such a feature as a dense one where the model or its own keys need that. If the feature
 * was removed, the blocks that read only it go too. The tree is not checked yet, and whatever is
 * wrong in it is left for binding to report. */
enum status vector_features_adapt(struct arena *a, struct node *root,
                                  struct error *err) MUST_USE;

#endif
