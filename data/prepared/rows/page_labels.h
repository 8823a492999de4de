/* Reads a task's label from a page, as the task learns it: a label with the weight 0 is missing.
 *
 * The page's own column keeps such a label, because some readers ask what has happened, and not what a task learns:
 * the later steps of a funnel, the sampling of negatives, and the fingerprints of rows. */
#ifndef MTPS_DATA_PREPARED_ROWS_PAGE_LABELS_H
#define MTPS_DATA_PREPARED_ROWS_PAGE_LABELS_H

#include <math.h>

#include "data/prepared/rows/page.h"

/* Returns NaN for a missing label. No funnel is applied. */
static inline float page_label(const struct page *p, size_t task, size_t row)
{
    const struct layout *l = p->layout;
    if (l->weights < l->durations && column_number(&p->columns[l->weights + task], row) == 0) return NAN;
    return column_number(&p->columns[l->labels + task], row);
}

#endif
