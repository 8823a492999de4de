/* A list of assignments KEY=VALUE that a command derives, in the form of --set. Later ones win.
 * A failed allocation is remembered, and key_changes_use() reports it. */
#ifndef MTPS_CLI_JOB_STORED_KEY_CHANGES_H
#define MTPS_CLI_JOB_STORED_KEY_CHANGES_H

#include "cli/options.h"
#include "common/base/mem.h"
#include "common/config/settings.h"

struct key_changes {
    struct arena *arena; /* borrowed; it owns the list and its texts */
    const char **v;
    size_t n, capacity;
    bool failed;
};

/* Appends assignments, which are borrowed. */
void key_changes_add(struct key_changes *c, const char *const *sets, size_t n);
/* Append an assignment with its value as JSON. NULL for a key or a text stands for a failed allocation. */
void key_changes_put(struct key_changes *c, const char *key, const char *json);
void key_changes_put_text(struct key_changes *c, const char *key, const char *text);
void key_changes_put_texts(struct key_changes *c, const char *key, const char *const *texts, size_t n);

/* Gives `args` these assignments in place of its own. */
enum status key_changes_use(const struct key_changes *c, struct common_args *args, struct error *err) MUST_USE;
/* Loads a configuration file with these assignments, and reads no rows. */
enum status key_changes_load(const struct key_changes *c, const char *file, struct settings **out,
                             struct error *err) MUST_USE;

/* The value that the command line gives this key last, or NULL. */
const char *key_changes_typed(const struct common_args *args, const char *key);
/* Like key_changes_typed(), but without the value's quotes, and NULL unless it is a scalar. `key` may be NULL. */
const char *key_changes_typed_scalar(struct arena *arena, const struct common_args *args, const char *key);

/* Adds a key that keeps the new model from being published in the old run's folder of versions, from which `mtps
 * serve` may be loading. Returns that folder, or NULL if there is none or the command line has a key for it. */
const char *key_changes_unpublish(const struct settings *old, const struct common_args *typed,
                                  struct key_changes *keys);

#endif
