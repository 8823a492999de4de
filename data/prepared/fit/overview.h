/* The period and the labels of a data set's selected rows, as a run shows them to its user. They are
 * counted in the first round of the statistics (summary.h), and no model depends on them. */
#ifndef MTPS_DATA_PREPARED_FIT_OVERVIEW_H
#define MTPS_DATA_PREPARED_FIT_OVERVIEW_H

#include "common/math/exact_sum.h"
#include "data/prepared/read/times.h"
#include "data/prepared/rows/filter.h"

/* The count and sum of a task's labels as they are in the rows: unweighted, with outliers, and before a funnel
 * multiplies them. */
struct overview_labels {
    uint64_t n;
    struct exact_sum sum;
};

/* The time span and the label sums of some rows: overview_bytes() of plain data, which may be stored and sent. */
struct overview {
    struct row_times times;
    uint64_t n_tasks;
    char time_warning[FILTER_WARNING]; /* a warning about misread times, or "" */
    struct overview_labels labels[];
};

size_t overview_bytes(size_t n_tasks);
/* An overview of no rows, for mem_free(). NULL when memory is short. */
struct overview *overview_create(size_t n_tasks);
/* Adds rows to the overview. `time` comes from row_expr_open_time(). */
void overview_count(struct overview *o, const struct page_slice *rows, struct row_expr *time);
/* Sets the warning about misread times. Of several warnings it keeps the last in alphabetical order, so that the
 * result does not depend on how the rows are divided. */
void overview_add_warning(struct overview *o, const char *line);
void overview_merge(struct overview *to, const struct overview *more);

/* Returns the overview of the training rows, or NULL if the statistics were loaded from a checkpoint. */
const struct overview *overview_of(const struct fit *fit);

#endif
