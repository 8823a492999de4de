/* Reads the statistics of the training rows (data/feature/skew.h) from a bundle, and compares with them how often
 * scored rows find a row in each side table. */
#ifndef MTPS_SERVE_INFER_TRAINING_PROFILE_H
#define MTPS_SERVE_INFER_TRAINING_PROFILE_H

#include "data/feature/side_gaps.h"
#include "serve/infer/row_parser.h"

/* Loads the bundle's statistics of its training rows into p, as skew_read() does. */
enum status training_profile_read(const struct mtps_model *m, struct skew_profile *p, bool *found,
                                  struct error *err) MUST_USE;

/* Writes the warning about rows without a match in a side table, as side_gaps_warning() does, but takes
 * g.in_training from the bundle. */
bool training_profile_gaps_warning(const struct mtps_model *m, struct side_gaps g, char *out, size_t size);

/* Adds the parser's last row to lacking[n_joins], for each side table in which it has no match. */
void training_profile_count_gaps(const struct row_parser *p, uint64_t *lacking);
/* Writes a warning about the first side table in which too many of n_rows rows have no match. False if there is
 * none. */
bool training_profile_judge_gaps(const struct mtps_model *m, const uint64_t *lacking, size_t n_rows, char *out,
                                 size_t size);

#endif
