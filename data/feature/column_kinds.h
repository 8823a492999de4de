/* Finds out from a configuration whether each column is read as an id, a number, a time or a list. A text such as 00
 * or 2.375 has no type of its own, so the readers of files and of requests both ask here. */
#ifndef MTPS_DATA_FEATURE_COLUMN_KINDS_H
#define MTPS_DATA_FEATURE_COLUMN_KINDS_H

#include <string.h>

#include "common/config/settings.h"

/* How the configuration reads a column: as an id, a number, a time or a list. Several may apply, or none. */
struct column_kind {
    bool id, number, time;          /* how the cell, or each item of its list, is read */
    bool is_cut;                    /* an expression takes the column's text apart */
    bool has_comma_items;           /* commas separate the items of the column's list */
    bool has_currency;              /* strip_currency() reads the column */
    const struct feature_cfg *list; /* a feature that reads it as a list or a vector, or NULL */
};

/* Sets out[n] to how the configuration reads these columns of the source. Nothing is set for them if the source
 * belongs to no configuration, or with data.values: as_written. Fails only for lack of memory. */
enum status column_kinds(const struct source_cfg *source, const char *const *names, size_t n, struct column_kind *out,
                         struct error *err) MUST_USE;

/* Whether the column is read for numbers, if only for the weights of a list's items. */
static inline bool column_kind_has_numbers(const struct column_kind *k)
{
    return k->number || (k->list && k->list->weight_split);
}

/* Whether the column is only read as numbers, and a comma never separates two of them. */
static inline bool column_kind_is_numeric(const struct column_kind *k)
{
    return k->number && !k->id && (!k->list || (k->list->split && !strchr(k->list->split, ',')));
}

#endif
