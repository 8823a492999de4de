/* Finds the parts of a text that may have a decimal sign: the text itself, the items of its list, or their weights. */
#ifndef MTPS_DATA_FEATURE_CELL_PARTS_H
#define MTPS_DATA_FEATURE_CELL_PARTS_H

#include "common/base/text/text.h"
#include "data/feature/column_kinds.h"

/* Whether the cell has one of these bytes. */
static inline bool cell_has_any(struct text t, const char *bytes)
{
    for (; *bytes; bytes++)
        if (memchr(t.s, *bytes, t.n)) return true;
    return false;
}

struct cell_parts {
    struct text rest;
    const char *split, *pair; /* separators of list items and of their weights; NULL: no list; no weights */
};
/* Begins to iterate over the pieces of a cell to which the decimal sign of data.decimal applies: the whole text, the
 * digits of an amount, the items of a list, or their weights. A list in brackets gives no pieces, because that setting
 * does not apply to it. */
struct cell_parts cell_parts_of(const struct column_kind *kind, struct text cell);
bool cell_parts_next(struct cell_parts *i, struct text *out);

/* Whether the cell has a number, such as 2.375, that data.decimal reads with a thousands separator, but that would
 * be a fraction with the other decimal sign. */
bool cell_reads_thousands(const struct values_cfg *cfg, const struct column_kind *kind, struct text cell);

#endif
