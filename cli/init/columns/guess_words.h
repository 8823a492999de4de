/* The words of a name, whatever its case style: userId_2 has the words user, id and 2. */
#ifndef MTPS_CLI_INIT_COLUMNS_GUESS_WORDS_H
#define MTPS_CLI_INIT_COLUMNS_GUESS_WORDS_H

#include <stdbool.h>
#include <stddef.h>

enum { MAX_WORDS = 16, MAX_WORD = 32 };

struct words {
    char v[MAX_WORDS][MAX_WORD]; /* the words, in lower case */
    size_t n;
    char joined[128]; /* letters and digits of all words */
};

/* Splits a name into words, which are made of ASCII letters or of digits. Words that do not fit are cut off. */
void words_split(const char *name, struct words *w);

/* Defines a list for word_is_one_of(). */
#define WORD_LIST(name, ...) static const char *const name[] = {__VA_ARGS__, NULL}
bool word_is_one_of(const char *word, const char *const *list);

#endif
