/* Adds rows to a chunk as row_parser_add() does, but *defers* some dense features until they can be
 * computed for all its rows at once: expressions of numbers (data/feature/feature_column.h), and counters
 * that nothing else reads (deferred_counters.h).
 *
 * Nothing that is left can make a row bad. A row with an unusual value, or with its own value for such a
 * counter, is computed at once. The bits are the same either way. */
#ifndef MTPS_SERVE_INFER_DEFERRED_FEATURES_H
#define MTPS_SERVE_INFER_DEFERRED_FEATURES_H

#include "serve/infer/deferred_counters.h"

struct deferred_features;

/* Prepares to compute some features for a whole chunk at once (deferred), and not row by row. `part` selects the
 * features and columns to parse; NULL selects all. After each row, a column's field is valid if a named score reads
 * it, or if is_read[n_columns] marks it. is_read may be NULL. *out is NULL if no feature can be deferred. */
enum status deferred_features_create(const struct mtps_model *m, const struct row_part *part, const bool *is_read,
                                     struct deferred_features **out, struct error *err) MUST_USE;
void deferred_features_destroy(struct deferred_features *l);
/* Whether a column is a counter that is computed for a whole chunk at once. `l` may be NULL. */
bool deferred_features_count(const struct deferred_features *l, size_t column);
/* Returns the features and columns that were selected at creation, with the columns that all their counters read in
 * `of`. */
const struct row_part *deferred_features_whole_part(const struct deferred_features *l);

/* Returns the counters that are computed for a whole chunk at once, or NULL if there are none. `l` may be NULL. */
const struct deferred_counters *deferred_features_counters(const struct deferred_features *l);
/* Reads only the values of the deferred counters' `of` from a row into `parts`, and leaves the parser's times as
 * they are. False for a bad row. */
bool deferred_features_read_parts(const struct deferred_features *l, struct row_parser *parser,
                                  const struct mtps_value *values, uint64_t *parts) MUST_USE;

/* Adds a row to the chunk, all of whose rows must come through here. `parts` are its values of the deferred
 * counters' `of`, or NULL to read them from the row. */
enum status deferred_features_add(struct deferred_features *l, struct row_parser *parser,
                                  const struct mtps_value *values, const uint64_t *parts, struct chunk *to,
                                  struct error *err) MUST_USE;
/* Computes the deferred features of all rows of the chunk, while the parser still has the request's events. It fails
 * for a malformed counter state, for lack of memory, or if the request exceeds its limit of work. */
enum status deferred_features_finish(struct deferred_features *l, struct row_parser *parser, struct totals_cache *cache,
                                     struct chunk *to, struct error *err) MUST_USE;

#endif
