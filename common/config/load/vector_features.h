/* A *vector feature* looks up precomputed vectors, such as content embeddings, by an id. They come from a column of
 * a side table, after which the feature is named (docs/reference/vectors.md). Users may configure it as if it were a
 * dense feature that reads this column, and the functions here then turn it into one. */
#ifndef MTPS_CONFIG_LOAD_VECTOR_FEATURES_H
#define MTPS_CONFIG_LOAD_VECTOR_FEATURES_H

#include "common/config/config.h"
#include "common/config/load/retrieval_defaults.h"

/* Turns a feature that looks up a side table's vectors by id into a dense feature, if the model or the feature's own
 * keys work only with a dense one. If the user has removed such a feature, this also removes the blocks that read
 * nothing else. The YAML tree `root` is not checked yet; its errors are reported later. */
enum status vector_features_adapt(struct settings *s, struct node *root, struct error *err) MUST_USE;

/* Whether the user has left out `kind` for a feature that looks up a side table's vectors. The first function asks
 * about any such feature, and the second about the named one. The data or a checkpoint may still make it a dense
 * feature (open_keys.h). */
bool vector_features_are_open(const struct settings *s);
bool vector_feature_is_open(const struct settings *s, const char *name);
/* Records that the data files of `source`, which is "train", "valid" or "eval", have the feature's vectors in a
 * column of their own, and need no side table for them. Only the first such call for a feature counts. */
enum status vector_feature_note_column(struct settings *s, const char *name, const char *source,
                                       struct error *err) MUST_USE;
/* Decides for each feature of side table vectors without a written `kind` whether it looks them up by id or is
 * dense. The data and `earlier`, a checkpoint's configuration or NULL, decide. The result is written into `root`, a
 * copy of the user's configuration. */
enum status vector_features_inherit(struct settings *s, struct node *root, const struct node *earlier,
                                    enum inheritance how, struct error *err) MUST_USE;

#endif
