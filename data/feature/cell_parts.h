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
    const char *split, *pair; /* separators of parts and of weights; NULL: one part; no weights */
};
/* A list in brackets has no parts, because data.decimal has no say in it. */
struct cell_parts cell_parts_of(const struct column_kind *kind, struct text cell);
bool cell_parts_next(struct cell_parts *i, struct text *out);

/* Whether data.decimal makes thousands of a number in the cell, such as 2.375, that the other sign reads as a fraction. */
bool cell_reads_thousands(const struct values_cfg *cfg, const struct column_kind *kind, struct text cell);

#endif
