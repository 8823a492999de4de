/* The requested columns of a row in the formats whose values carry their names: JSON
 * Lines, slot text and the sparse formats. A name may be requested several times, with
 * different markers of missing values. */
#ifndef MTPS_DATA_RAW_FORMAT_RAW_CELLS_H
#define MTPS_DATA_RAW_FORMAT_RAW_CELLS_H

#include "common/base/mem.h"
#include "data/raw/raw_reader.h"

enum { RAW_NO_COLUMN = UINT32_MAX }; /* ends a chain of `next` */

struct raw_cells {
    struct arena arena; /* owns the arrays */
    struct raw_wanted want;
    struct raw_names names;   /* distinct wanted names ... */
    uint32_t *first;          /* [n] ... the first wanted column of each, */
    uint32_t *next;           /* [n] then the next one of the same name */
    struct text *texts;       /* [n] */
    struct raw_field *fields; /* [n] */
    size_t *offset;           /* [n] of the value in the record */
};

/* Call raw_cells_close() even if this fails. */
enum status raw_cells_init(struct raw_cells *c, const struct raw_wanted *want,
                           struct error *err) MUST_USE;
void raw_cells_close(struct raw_cells *c);

/* Starts a row in which all columns are missing. */
void raw_cells_clear(struct raw_cells *c);
/* Gives the name's index in `names`, or SIZE_MAX if it was not requested. Also adds it
 * to want.collect. */
enum status raw_cells_find(struct raw_cells *c, struct text name, size_t *index,
                           struct error *err) MUST_USE;
/* Sets every requested column with this name, unless the value means missing for it.
 * The value's bytes must last for the row, and may be changed in place. */
void raw_cells_put(struct raw_cells *c, size_t index, struct text value, size_t offset);

#endif
