/* Records values that data.values: as_written reads differently from normalized, so
 * that feature_tell() can warn about them. Private to data/feature. */
#ifndef MTPS_FEATURE_NOTES_H
#define MTPS_FEATURE_NOTES_H

#include "data/feature/feature.h"

void feature_note_check_id(const struct schema *s, struct feature_scratch *x, size_t column, struct text t);
/* Checks a text that is hashed as an id, and records it for a warning if `data.values: as_written` probably misreads
 * it. `column` is SIZE_MAX if the text comes from several columns. To save time, only the first values of a column
 * are all checked, and after them a sample. That is enough, since a file with one such value usually has many. */
static inline void feature_note_id(const struct schema *s, struct feature_scratch *x, size_t column, struct text t)
{
    enum { CHECK_FIRST = 1 << 14, CHECK_EVERY = 16 };
    if (column == SIZE_MAX) return;
    uint32_t seen = x->notes[column].seen++;
    if (seen < CHECK_FIRST || seen % CHECK_EVERY == 0) feature_note_check_id(s, x, column, t);
}
/* Records, for a later warning, an id such as 123e45 that looks hexadecimal but is read as a number, because
 * data.hex_ids is not set. */
void feature_note_hex(const struct schema *s, struct feature_scratch *x, size_t column, struct text t);
/* Checks a text that an expression reads as a number: beyond 64 bits digits are lost. */
void feature_note_number(const struct schema *s, struct feature_scratch *x, size_t column, struct text t);
/* Records a time that the last expression could not parse. */
void feature_note_time(const struct schema *s, struct feature_scratch *x, size_t column);

#endif
