/* Keys by the word that people know them by, wherever they stand: "epochs" is train.epochs. */
#ifndef MTPS_CONFIG_TABLE_KEY_SEARCH_H
#define MTPS_CONFIG_TABLE_KEY_SEARCH_H

#include <stddef.h>

enum { KEYS_NAMED = 3, KEY_PATH = 256 };
struct key_search {
    char path[KEYS_NAMED][KEY_PATH]; /* as --set takes them; those of `train` first */
    size_t n;
};

/* The key that `word` is, or the first few that end in it, below `where` (NULL or "": all).
 * "-" counts as "_", learning_rate as lr. Of keys that every optimizer has, the one of the
 * default optimizer is given. Elements with names of their own (features, tasks) are left
 * out. */
void key_search(const char *where, const char *word, struct key_search *out);

/* "'a'", "'a' or 'b'", "'a', 'b' or 'c'"; "" when nothing was found. */
const char *key_search_text(const struct key_search *found, char *out, size_t size);

#endif
