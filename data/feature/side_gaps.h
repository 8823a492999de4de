/* Decides whether far more rows lack a side table's values than in training, as when new videos reach
 * the log before the table. The model has hardly learnt what such a row means.
 *
 * Models store no count of matches. But a row without a match lacks every feature that comes from the
 * table alone, so the stored profile (skew.h) bounds the share of such rows in training. */
#ifndef MTPS_DATA_FEATURE_SIDE_GAPS_H
#define MTPS_DATA_FEATURE_SIDE_GAPS_H

#include "data/feature/skew.h"

enum { SIDE_GAPS_TEXT = 1024 };

struct side_gaps {
    size_t join;
    uint64_t rows, lacking; /* all rows, and those that get no values from the side table */
    double in_training;     /* upper bound on the share of training rows without a match; NaN if unknown */
};

/* Whether the skew statistics (skew.h) count this feature as missing in every row without a match in the side table
 * data.joins[join]. */
bool side_gaps_show_in(const struct schema *s, size_t feature, size_t join);

/* Returns at most which share of the training rows had no match in the side table, from the arrays of a checkpoint
 * or a bundle. */
double side_gaps_stored_share(const struct schema *s, size_t join, const struct fit_source *stored);

bool side_gaps_have_grown(struct side_gaps g);

/* Writes a warning and returns true if far more rows lack the side table's values than in training. */
bool side_gaps_warning(const struct schema *s, struct side_gaps g, char *out, size_t size);

#endif
