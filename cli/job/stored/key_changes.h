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
/* These three append one assignment KEY=VALUE, whose value is given as JSON, as a text, or as a list of texts. A
 * NULL key or text is taken as a failed allocation by the caller, and is reported later. */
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
/* Returns the value that the command line last gives this key, without its quotes. It is NULL if there is none, if
 * the value is a list or a mapping, or if `key` is NULL. */
const char *key_changes_typed_scalar(struct arena *arena, const struct common_args *args, const char *key);

/* Adds follow.publish=null to `keys`, so that a new run does not publish into the folder of the run `old`, from
 * which `mtps serve` may be loading versions. Returns that folder, or NULL if `old` has none or the command line
 * `typed` sets follow.publish itself. */
const char *key_changes_unpublish(const struct settings *old, const struct common_args *typed,
                                  struct key_changes *keys);

#endif
