/* Recognizes strings that mean yes or no, as people and programs write them. */
#ifndef MTPS_CLI_INIT_COLUMNS_GUESS_BOOLEAN_H
#define MTPS_CLI_INIT_COLUMNS_GUESS_BOOLEAN_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/text/text.h"

enum boolean { BOOLEAN_UNKNOWN, BOOLEAN_NO, BOOLEAN_YES };

enum { BOOLEAN_TEXT = 64 };
/* Normalizes a text for comparison: strips surrounding spaces and a final period, and
 * lowers Latin, Greek and Cyrillic letters. Returns false if the text is too long or not
 * UTF-8. */
bool boolean_fold(struct text t, char out[BOOLEAN_TEXT]);
/* Returns whether a text from boolean_fold() by itself means yes, no, or neither. */
enum boolean boolean_of(const char *folded);
/* Returns which of two texts from boolean_fold() means yes: 0 for a, 1 for b, or 2 if that is unclear. */
size_t boolean_of_pair(const char *a, const char *b);

#endif
