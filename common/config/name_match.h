/* Matches names against a list of names and patterns (with * or ?). A name costs one look-up
 * and one comparison for each pattern, however long the list is. A zeroed struct matches
 * nothing. */
#ifndef MTPS_CONFIG_NAME_MATCH_H
#define MTPS_CONFIG_NAME_MATCH_H

#include "common/base/containers/sets.h"
#include "common/config/settings.h"

struct name_match {
    struct text_set entries;
    const char **patterns; /* the strings are borrowed */
    size_t n_patterns, capacity;
};

/* Add one name or pattern, or a list of them, and may be called several times. Call name_match_close() even if they
 * fail. */
enum status name_match_add(struct name_match *m, const char *entry, struct error *err) MUST_USE;
enum status name_match_add_list(struct name_match *m, const struct list_cfg *list, struct error *err) MUST_USE;
/* Adds an entry as a pattern of fnmatch(3), even without * or ?. */
enum status name_match_add_pattern(struct name_match *m, const char *entry, struct error *err) MUST_USE;
void name_match_close(struct name_match *m);
bool name_match(const struct name_match *m, const char *name);

/* out[i]: whether names[i] matches the list. */
enum status name_match_each(const struct list_cfg *list, const char *const *names, size_t n, bool *out,
                            struct error *err) MUST_USE;
/* Checks that every entry of the list, which is the value of `key`, matches one of the n feature names. Otherwise
 * ST_USAGE, with the nearest name in the hint. */
enum status name_match_all_known(const struct list_cfg *list, const char *key, const char *const *names, size_t n,
                                 struct error *err) MUST_USE;

#endif
