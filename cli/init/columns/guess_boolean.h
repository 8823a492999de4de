/* Texts that say yes or no, as people, languages and programs write them. */
#ifndef MTPS_CLI_INIT_COLUMNS_GUESS_BOOLEAN_H
#define MTPS_CLI_INIT_COLUMNS_GUESS_BOOLEAN_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/text/text.h"

enum truth { TRUTH_OPEN, TRUTH_NO, TRUTH_YES };

enum { TRUTH_TEXT = 64 };
/* The text without blanks around it and a full stop behind it, in small letters (Latin,
 * Greek, Cyrillic). false: it is longer than that, or not UTF-8. */
bool truth_fold(struct text t, char out[TRUTH_TEXT]);
/* What a folded text says by itself. */
enum truth truth_of(const char *folded);
/* Which of two folded texts says yes: 0 or 1; 2 when neither text tells. */
size_t truth_of_pair(const char *a, const char *b);

#endif
