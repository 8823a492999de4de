/* A vector feature has the name of a side table's column of vectors, and looks them up in a table
 * (docs/reference/vectors.md). Users may treat it like the dense feature of that name. */
#ifndef MTPS_CONFIG_LOAD_VECTOR_FEATURES_H
#define MTPS_CONFIG_LOAD_VECTOR_FEATURES_H

#include "common/config/config.h"
#include "common/config/load/retrieval_defaults.h"

/* Rewrites a feature that looks up a side table's vectors as a dense feature, where the model or the feature's keys
 * need that. If the feature was removed, the blocks that read only it go too. The tree is not checked yet, and its
 * errors are reported later. */
enum status vector_features_adapt(struct settings *s, struct node *root, struct error *err) MUST_USE;

/* Whether some feature that looks up a side table's vectors, or the named one, has no written `kind`. The data or a
 * checkpoint may then still make it dense (open_keys.h). */
bool vector_features_are_open(const struct settings *s);
bool vector_feature_is_open(const struct settings *s, const char *name);
/* Notes that the files of "train", "valid" or "eval" hold the feature's vectors themselves, as a column. The first
 * note counts. */
enum status vector_feature_note_column(struct settings *s, const char *name, const char *source,
                                       struct error *err) MUST_USE;
/* Decides which features that look up a side table's vectors become dense features. It changes `root`, a copy of the
 * user's configuration. `earlier` is a stored configuration, or NULL. */
enum status vector_features_inherit(struct settings *s, struct node *root, const struct node *earlier,
                                    enum inheritance how, struct error *err) MUST_USE;

#endif
