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

/* Prepares to defer features of the rows of a part, or of whole rows if it is NULL. The fields of the columns in
 * is_read[n_columns], which may be NULL, and of those that named scores read are valid after each row. *out is NULL
 * if no feature can be deferred. */
enum status deferred_features_create(const struct mtps_model *m, const struct row_part *part, const bool *is_read,
                                     struct deferred_features **out, struct error *err) MUST_USE;
void deferred_features_destroy(struct deferred_features *l);
/* Whether a column is a counter that is deferred. `l` may be NULL. */
bool deferred_features_count(const struct deferred_features *l, size_t column);
/* Returns the part that was given at creation, with the columns of `of` of all its counters. */
const struct row_part *deferred_features_whole_part(const struct deferred_features *l);

/* Returns the deferred counters, or NULL if there are none. `l` may be NULL. */
const struct deferred_counters *deferred_features_counters(const struct deferred_features *l);
/* Reads only the parts of the deferred counters' keys from a row that keeps its times. False for a bad row. */
bool deferred_features_read_parts(const struct deferred_features *l, struct row_parser *parser,
                                  const struct mtps_value *values, uint64_t *parts) MUST_USE;

/* Adds a row to the chunk, all of whose rows must come through here. `parts` are those of its counters' keys, or
 * NULL to read them. */
enum status deferred_features_add(struct deferred_features *l, struct row_parser *parser,
                                  const struct mtps_value *values, const uint64_t *parts, struct chunk *to,
                                  struct error *err) MUST_USE;
/* Completes the rows of the chunk, while the parser still has their events. It fails for a malformed
 * state, for lack of memory, or by the meter. */
enum status deferred_features_finish(struct deferred_features *l, struct row_parser *parser, struct totals_cache *cache,
                                     struct chunk *to, struct error *err) MUST_USE;

#endif
