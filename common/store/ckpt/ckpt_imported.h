/* A table is *imported* if `mtps ckpt import` gave it vectors without counts, in this checkpoint or
 * in one that it descends from. How often and when an id occurred then says nothing about its
 * vector's worth, so exports and published versions keep all rows of the table.
 *
 * A table's *scale* is the factor by which a hot start has multiplied its imported vectors. Later imports multiply by
 * it too, and dumps divide by it, so that files always have the unit of the first vectors. */
#ifndef MTPS_STORE_CKPT_IMPORTED_H
#define MTPS_STORE_CKPT_IMPORTED_H

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "common/store/ckpt/ckpt.h"

#define CKPT_IMPORTED "imported/" /* the prefix of a table's one-byte mark: 1 if imported, 0 if perhaps with counts */
#define CKPT_SCALE "scale/"       /* the prefix of the array with the scale of a table */
#define CKPT_IMPORT_UUID "import" /* the run_uuid of a checkpoint that has vectors and no model */
/* A checkpoint has this array if it marks every import. A table without a mark then has no imported vectors. */
#define CKPT_MARKED "imports_marked"

/* Whether `mtps ckpt import` gave a table vectors without counts of occurrences. The checkpoint's training state
 * must have been read. Older imports have no flag for that, and are known by their run_uuid. */
static inline bool ckpt_table_is_imported(struct ckpt *c, const char *table)
{
    char name[512];
    snprintf(name, sizeof name, CKPT_IMPORTED "%s", table);
    const struct named_array *mark = ckpt_find_state(c, name);
    if (mark && mark->type == DTYPE_U8 && mark->rows == 1) return *(const uint8_t *)mark->data;
    return !strcmp(ckpt_meta(c)->run_uuid, CKPT_IMPORT_UUID);
}

/* Whether the table is known to have got imported vectors, also with counts. The checkpoint's training state must have
 * been read. */
static inline bool ckpt_table_got_vectors(struct ckpt *c, const char *table)
{
    char name[512];
    snprintf(name, sizeof name, CKPT_IMPORTED "%s", table);
    return ckpt_find_state(c, name) || ckpt_table_is_imported(c, table);
}

/* Whether other tables may have got vectors too. Those with counts need not leave any trace in the rows, and older
 * checkpoints have not marked them. The training state must have been read. */
static inline bool ckpt_lacks_import_marks(struct ckpt *c)
{
    return !ckpt_find_state(c, CKPT_MARKED);
}

/* Returns a table's scale, which is 1 if it has none. The checkpoint's training state must have been read. */
static inline double ckpt_table_scale(struct ckpt *c, const char *table)
{
    char name[512];
    snprintf(name, sizeof name, CKPT_SCALE "%s", table);
    const struct named_array *a = ckpt_find_state(c, name);
    const double scale = a && a->type == DTYPE_F64 && a->rows == 1 ? *(const double *)a->data : 1;
    return isfinite(scale) && scale > 0 ? scale : 1;
}

#endif
