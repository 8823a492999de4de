/* The default optimisers of the models lr and fm, whose linear weights have no network to amplify them.
 *
 * They are added to the user's YAML tree like those of retrieval (retrieval_defaults.h), so a stored configuration
 * never depends on them. */
#ifndef MTPS_CONFIG_LOAD_LINEAR_DEFAULTS_H
#define MTPS_CONFIG_LOAD_LINEAR_DEFAULTS_H

#include "common/config/tree/node.h"

/* Adds each optimiser that `root` leaves out. If `earlier`, the tree of a checkpoint's configuration or NULL, has a
 * model of the same type, its optimiser is added instead. `root` may still be invalid; that is reported later. */
enum status linear_defaults_add(struct arena *a, struct node *root, const struct node *earlier,
                                struct error *err) MUST_USE;

#endif
