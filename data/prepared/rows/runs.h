/* Groups consecutive features into *runs*, which the fast parser of simple CSV lines (data/raw/format/plain_row.h)
 * handles in one call. Each feature of a run reads one column unchanged, and their values are stored side by side. */
#ifndef MTPS_DATA_PREPARED_ROWS_RUNS_H
#define MTPS_DATA_PREPARED_ROWS_RUNS_H

#include "common/base/mem.h"
#include "data/feature/schema_plan.h"
#include "data/raw/format/plain_row.h"

struct run {
    /* What these consecutive features are: all single ids, or all numbers. Any other feature is a RUN_OTHER by
     * itself. */
    enum { RUN_KEYS, RUN_NUMBERS, RUN_OTHER } kind;
    size_t first, n; /* the first of the consecutive features, and their number */
    size_t at;       /* where the first feature's value is stored (`at` in schema_plan.h) */
    uint32_t columns[PLAIN_ROW_COLUMNS];
};

struct runs {
    struct run *v; /* the stretches of consecutive features, which cover all features in order */
    size_t n;
    size_t *other_columns; /* the columns needed beyond the fast path: by RUN_OTHER, tasks or the caller */
    size_t n_other_columns;
};

/* Divides the schema's features into *runs*, consecutive ones of one kind that can be parsed together. The rows have
 * n_columns columns, of which the schema's come first. The caller reads those listed in kept[n_kept]. */
enum status runs_find(const struct schema *s, size_t n_columns, const size_t *kept, size_t n_kept, struct arena *arena,
                      struct runs *out, struct error *err) MUST_USE;

#endif
