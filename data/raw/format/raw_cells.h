/* The wanted columns of a row whose values carry their names: a text each, as a csv cell would
 * hold it. What readers of such rows share (raw_json.c, raw_sparse.c). */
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

/* On a failure, too, raw_cells_close() is due. */
enum status raw_cells_init(struct raw_cells *c, const struct raw_wanted *want,
                           struct error *err) MUST_USE;
void raw_cells_close(struct raw_cells *c);

/* Begin a row: all columns are missing. */
void raw_cells_clear(struct raw_cells *c);
/* Which of `names` this is, SIZE_MAX: nobody wants it. Counts it in want.collect. */
enum status raw_cells_find(struct raw_cells *c, struct text name, size_t *place,
                           struct error *err) MUST_USE;
/* The value of every wanted column of this name, unless it means missing there. It is borrowed
 * for the row and may be written to. */
void raw_cells_put(struct raw_cells *c, size_t place, struct text value, size_t offset);

#endif
