/* Settings as lines "key = value", everything filled in: what is compared. Two
 * configurations that mean the same give the same lines, whatever was written
 * and whatever was left to defaults, to the outer level or to groups of names. */
#ifndef MTPS_CONFIG_PRINT_FLAT_H
#define MTPS_CONFIG_PRINT_FLAT_H

#include "common/base/containers/buffer.h"
#include "common/config/config.h"

struct flat_line {
    const char *key, *value;
    const struct option *option; /* its row, or that of the list or mapping that it describes */
    struct option_effect effect;
};

struct flat {
    struct arena *arena; /* borrowed; holds the lines */
    struct flat_line *lines; /* in table order */
    size_t n, capacity;
};

/* Keys of parts that the model type does not use are left out. */
enum status flat_make(struct arena *a, const struct settings *s, struct flat *out,
                      struct error *err) MUST_USE;

/* Leaves out the keys that have their defaults too, so that a new key adds no line. */
enum status flat_make_changed(struct arena *a, const struct settings *s, struct flat *out,
                              struct error *err) MUST_USE;

/* Gives a value of the line's key as others may see it. A command keeps only its program, because its arguments may
 * hold a password. NULL stays NULL. */
const char *flat_public_value(struct arena *a, const struct flat_line *line, const char *value);

/* Appends a line for each key that shapes any of `shapes` (enum option_shapes). Two settings
 * give the same text only if they agree on all these keys: unlike the lines above, it tells
 * an empty list from a list that is not given. The text may change between releases. */
enum status flat_fingerprint(const struct settings *s, unsigned shapes, struct buffer *out,
                             struct error *err) MUST_USE;

#endif
