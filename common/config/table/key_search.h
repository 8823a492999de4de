/* Suggests full keys for a short or misplaced one: "epochs" gives train.epochs. */
#ifndef MTPS_CONFIG_TABLE_KEY_SEARCH_H
#define MTPS_CONFIG_TABLE_KEY_SEARCH_H

#include <stddef.h>

enum { KEYS_NAMED = 3, KEY_PATH = 256 };
struct key_search {
    char path[KEYS_NAMED][KEY_PATH]; /* the keys found, in --set syntax; those under `train` come first */
    size_t n;
};

/* Finds the key `word`, or the first few keys that end in it, under the mapping `where` (NULL
 * or "": anywhere). "-" matches "_", and learning_rate matches lr. For a key that several
 * optimisers have, only the default optimiser's is suggested. Keys inside named elements
 * (features, tasks) are not suggested. */
void key_search(const char *where, const char *word, struct key_search *out);

/* What an unknown key of `group`, the mapping at `where`, may stand for. The result is a key of that
 * group. If it is NULL, *elsewhere has the keys in other places, if any. */
struct option_group;
const char *key_search_meant(const char *where, const char *word, const struct option_group *group,
                             struct key_search *elsewhere);

/* Formats the keys that were found: "'a'", "'a' or 'b'", "'a', 'b' or 'c'"; "" when there are none. */
const char *key_search_text(const struct key_search *found, char *out, size_t size);

#endif
