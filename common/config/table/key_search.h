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

/* key_search_meant() guesses which key the user meant by the unknown key `word`, written in the mapping at the path
 * `where`. It returns one of that mapping's valid keys, `group`. If it returns NULL, *elsewhere has the matching
 * keys of other mappings, if any. */
struct option_group;
const char *key_search_meant(const char *where, const char *word, const struct option_group *group,
                             struct key_search *elsewhere);

/* Formats the keys that were found: "'a'", "'a' or 'b'", "'a', 'b' or 'c'"; "" when there are none. */
const char *key_search_text(const struct key_search *found, char *out, size_t size);

#endif
