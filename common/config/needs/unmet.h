/* Finds the keys of a configuration that are set but have no effect. The option table says for each key which model
 * types use it, and under which conditions (its *needs*, need.h). Keys that are set to their defaults are not
 * reported. */
#ifndef MTPS_CONFIG_NEEDS_UNMET_H
#define MTPS_CONFIG_NEEDS_UNMET_H

#include "common/config/needs/conditions.h"

struct unmet_key {
    enum need need; /* the unmet condition; NEED_NOTHING if the model's type does not use the key */
    struct origin at;
    const char *path; /* the key's path */
    const char *text; /* a message with the key, the reason and the remedy */
    bool deserves_warning;
};

struct unmet_keys {
    struct unmet_key *v; /* the keys without effect, in the order of the option table */
    size_t n, capacity;
};

/* Finds the values that have no effect. The result is in the arena. `kinds` has a row for each kind of block, as
 * docs_explain() takes it; the options of other kinds are not examined. It fails only for lack of memory. */
enum status unmet_find(struct arena *a, const struct settings *s, const struct need_command *command,
                       const struct option_group *kinds, struct unmet_keys *out, struct error *err) MUST_USE;

#endif
