/* A vector feature has the name of a side table's column of vectors, and looks them up in a table
 * (docs/reference/vectors.md). Users may treat it like the dense feature of that name. */
#ifndef MTPS_CONFIG_LOAD_VECTOR_FEATURES_H
#define MTPS_CONFIG_LOAD_VECTOR_FEATURES_H

#include "common/config/config.h"
#include "common/config/load/retrieval_defaults.h"

/* Rewrites such a feature as a dense one where the model or its own keys need that. If the feature
 * was removed, the blocks that read only it go too. The tree is not checked yet, and whatever is
 * wrong in it is left for binding to report. */
enum status vector_features_adapt(struct settings *s, struct node *root, struct error *err) MUST_USE;

/* Whether some vector feature, or the named one, has no written `kind`, so that the rows or a checkpoint may still
 * make it dense (open_keys.h). */
bool vector_features_are_open(const struct settings *s);
bool vector_feature_is_open(const struct settings *s, const char *name);
/* Notes that the source "train", "valid" or "eval" has the feature's column itself. The first note counts. */
enum status vector_feature_note_column(struct settings *s, const char *name, const char *source,
                                       struct error *err) MUST_USE;
/* Decides which vector features become dense, in a copy of the written tree. `earlier` is the tree of a stored
 * configuration, or NULL. */
enum status vector_features_inherit(struct settings *s, struct node *root, const struct node *earlier,
                                    enum inheritance how, struct error *err) MUST_USE;

#endif
