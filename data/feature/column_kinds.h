/* Finds out from a configuration what its readers take each column for. A text such as 00 or 2.375 has no type of its
 * own, so files and requests both ask here. */
#ifndef MTPS_DATA_FEATURE_COLUMN_KINDS_H
#define MTPS_DATA_FEATURE_COLUMN_KINDS_H

#include <string.h>

#include "common/config/settings.h"

/* What the readers of a column take it for. A column may have several kinds, or none. */
struct column_kind {
    bool id, number, time;          /* how the cell, or each item of its list, is read */
    bool is_cut;                    /* an expression takes the column's text apart */
    bool has_comma_items;           /* commas separate the items of the column's list */
    const struct feature_cfg *list; /* a feature that reads it as a list or a vector, or NULL */
};

/* Sets out[n] for these columns of the source. They have no kind if the source belongs to no configuration, or if its
 * values are read as written. Fails only for lack of memory. */
enum status column_kinds(const struct source_cfg *source, const char *const *names, size_t n, struct column_kind *out,
                         struct error *err) MUST_USE;

/* Whether some reader finds numbers in the column, if only as weights. */
static inline bool column_kind_has_numbers(const struct column_kind *k)
{
    return k->number || (k->list && k->list->weight_split);
}

/* Whether nothing but the numbers in the column's texts matters, and a comma never parts two of them. */
static inline bool column_kind_is_numeric(const struct column_kind *k)
{
    return k->number && !k->id && (!k->list || (k->list->split && !strchr(k->list->split, ',')));
}

#endif
