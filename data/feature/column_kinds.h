/* Finds out from a configuration what its readers take each column for. A text such as 00 or 2.375 has no type of its
 * own, so files and requests both ask here. */
#ifndef MTPS_DATA_FEATURE_COLUMN_KINDS_H
#define MTPS_DATA_FEATURE_COLUMN_KINDS_H

#include "common/config/settings.h"

/* A column may have several kinds, or none. */
struct column_kind {
    bool id; /* or any other text */
    bool number, time;
    const struct feature_cfg *numbers; /* reads it as a vector, a list of numbers or ids with weights; or NULL */
};

/* Sets out[n] for these columns of the source. They have no kind if the source belongs to no configuration, or if its
 * values are read as written. Fails only for lack of memory. */
enum status column_kinds(const struct source_cfg *source, const char *const *names, size_t n, struct column_kind *out,
                         struct error *err) MUST_USE;

/* Whether nothing but the numbers in the column's texts matters. */
static inline bool column_kind_is_numeric(const struct column_kind *k)
{
    return !k->id && (k->number || k->numbers);
}

#endif
