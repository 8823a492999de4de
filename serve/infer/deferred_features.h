/* Adds rows to a chunk as row_parser_add() does, but *defers* some dense features, which are then computed faster
 * for all its rows at once. These are numeric expressions (data/feature/feature_column.h), and counters that only
 * deferred features read (deferred_counters.h).
 *
 * The deferred work can never make a row a bad one. A row with an unusual value, or one that sends its own value for
 * such a counter, is computed at once instead. The bits are the same either way. */
#ifndef MTPS_SERVE_INFER_DEFERRED_FEATURES_H
#define MTPS_SERVE_INFER_DEFERRED_FEATURES_H

#include "serve/infer/deferred_counters.h"

struct deferred_features;

/* Prepares to *defer* some features: to compute them for a whole chunk of rows at once, and not row by row. *out is
 * NULL if no feature can be deferred. `part` selects the features and columns to parse; NULL selects all.
 *
 * Deferring may leave the parser without a column's value after a row is added. The value is guaranteed for the
 * columns that a named score reads, and for those marked in is_read[n_columns], which may be NULL. */
enum status deferred_features_create(const struct mtps_model *m, const struct row_part *part, const bool *is_read,
                                     struct deferred_features **out, struct error *err) MUST_USE;
void deferred_features_destroy(struct deferred_features *l);
/* Whether a column is a counter that is computed for a whole chunk at once. `l` may be NULL. */
bool deferred_features_count(const struct deferred_features *l, size_t column);
/* Returns what to parse for a row of which nothing is deferred: all features and columns that
 * deferred_features_create() was given, and the columns in the `of` of their counters. */
const struct row_part *deferred_features_whole_part(const struct deferred_features *l);

/* Returns the counters that are computed for a whole chunk at once, or NULL if there are none. `l` may be NULL. */
const struct deferred_counters *deferred_features_counters(const struct deferred_features *l);
/* Reads from a row only the values by which the deferred counters are grouped (their `of` expressions), into
 * `parts`. It does not change the times that the parser holds. Returns false for a bad row. */
bool deferred_features_read_parts(const struct deferred_features *l, struct row_parser *parser,
                                  const struct mtps_value *values, uint64_t *parts) MUST_USE;

/* Adds a row to the chunk, without its deferred features. All rows of the chunk must be added by this function.
 * `parts` has the row's values of the expressions in the deferred counters' `of`, if the caller knows them; with
 * NULL they are read from the row. */
enum status deferred_features_add(struct deferred_features *l, struct row_parser *parser,
                                  const struct mtps_value *values, const uint64_t *parts, struct chunk *to,
                                  struct error *err) MUST_USE;
/* Computes the deferred features of all rows of the chunk, while the parser still has the request's events. It fails
 * for a malformed counter state, for lack of memory, or if the request exceeds its limit of work. */
enum status deferred_features_finish(struct deferred_features *l, struct row_parser *parser, struct totals_cache *cache,
                                     struct chunk *to, struct error *err) MUST_USE;

#endif
