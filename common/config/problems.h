/* All errors of a configuration, for a user who would otherwise meet one in each run.
 *
 * Loading normally stops at the first error. With a list of problems it notes the error, marks the
 * key as spoilt, and goes on. Whatever reads a spoilt key is then skipped, so that no error is a
 * mere consequence of another. */
#ifndef MTPS_CONFIG_PROBLEMS_H
#define MTPS_CONFIG_PROBLEMS_H

#include "common/config/settings.h"

enum { PROBLEMS_MAX = 20, PROBLEMS_PATHS = 4 * PROBLEMS_MAX, PROBLEMS_PATH = 256 };

/* The errors of a configuration, and the keys that they *spoil*, which later checks skip. A zeroed struct is empty.
 * Once it is full, every key counts as spoilt. */
struct problems {
    struct error errors[PROBLEMS_MAX];
    size_t n;
    char spoilt[PROBLEMS_PATHS][PROBLEMS_PATH]; /* keys with errors, such as features.price.kind */
    size_t n_spoilt;
};

/* Records a configuration error (ST_USAGE) and returns ST_OK, so that loading goes on. Any other status is returned
 * as it is, and so is every status if `p` is NULL. `key` is the key that later checks must skip, or NULL. */
enum status problems_note(struct problems *p, enum status st, const char *key, const struct error *err) MUST_USE;
/* Marks a key as spoilt, so that whatever reads it is skipped. The key "" is the whole configuration. */
void problems_spoil(struct problems *p, const char *key);
/* Whether the key, a key inside it or a mapping around it has a recorded error. `p` may be NULL. */
bool problems_touch(const struct problems *p, const char *key);

/* Loads a configuration file as settings_load() does, but collects its errors in `p` instead of stopping at the
 * first. The arguments are borrowed. In *out, trust only the keys that no error affects (problems_touch() is false).
 * Fields that the checks would derive may be empty. */
enum status settings_load_with_problems(const char *file, const char *const *sets, size_t n_sets, struct problems *p,
                                        struct settings **out, struct error *err) MUST_USE;

#endif
