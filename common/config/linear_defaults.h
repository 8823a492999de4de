/* The default optimisers of the models lr and fm, whose linear weights have no network to amplify them.
 *
 * They are added to the user's YAML tree like those of retrieval (load/retrieval_defaults.h), so a stored configuration
 * never depends on them. */
#ifndef MTPS_CONFIG_LINEAR_DEFAULTS_H
#define MTPS_CONFIG_LINEAR_DEFAULTS_H

#include "common/config/tree/node.h"

/* Adds each optimiser that `root` leaves out. If `earlier`, the tree of a checkpoint's configuration or NULL, has a
 * model of the same type, its optimiser is added instead. `root` may still be invalid; that is reported later.
 * found_ids is the number of ids in a row, or 0 if no rows have told it. */
enum status linear_defaults_add(const struct settings *s, struct node *root, const struct node *earlier,
                                size_t found_ids, struct error *err) MUST_USE;

/* Whether a default rate depends on the ids in a row, which open_keys_note_ids() can tell. */
bool linear_defaults_need_ids(const struct settings *s);

/* Adapts the damping of an id's first steps to the base batch, after that has changed. A written damping stays, and so
 * does a checkpoint's that is not the default for its batch. */
enum status linear_defaults_follow_batch(struct settings *s, struct error *err) MUST_USE;
/* Get and set that damping, for ranks that take it from the leader. A model without one has 0. */
double linear_defaults_damping(const struct settings *s);
enum status linear_defaults_set_damping(struct settings *s, double damping, struct error *err) MUST_USE;

#endif
