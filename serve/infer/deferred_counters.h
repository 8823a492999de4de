/* Computes counters of numbers for all rows of a chunk at once. A row only notes its groups and times.
 * The values then follow from cached totals by vector code, and have the bits of row_history_count().
 * A row that is too early for its group's totals, or whose group has events, takes a walk. */
#ifndef MTPS_SERVE_INFER_DEFERRED_COUNTERS_H
#define MTPS_SERVE_INFER_DEFERRED_COUNTERS_H

#include "serve/infer/row_parser.h"
#include "serve/infer/totals_cache.h"

struct deferred_counters;

/* Whether a counter can be deferred. */
bool deferred_counters_suit(const struct loaded_counter *c);
/* Prepares the counters of the chosen columns[n_columns]. *out lives in the arena. */
enum status deferred_counters_create(const struct mtps_model *m, const bool *columns, struct arena *arena,
                                     struct deferred_counters **out, struct error *err) MUST_USE;

/* Give the distinct expressions of the counters' `of`, whose values are the parts of the groups' keys. */
size_t deferred_counters_n_parts(const struct deferred_counters *l);
struct counter_part_place deferred_counters_part(const struct deferred_counters *l, size_t k);
/* Fills parts[n_parts] from the row that the parser has just read, with the columns of `of`. */
enum status deferred_counters_read_parts(const struct deferred_counters *l, struct row_parser *parser, uint64_t *parts,
                                         struct error *err) MUST_USE;

/* Notes a row of the chunk, with the parts of its groups' keys and the parser's times. */
enum status deferred_counters_note(struct deferred_counters *l, struct row_parser *parser, const uint64_t *parts,
                                   size_t row, struct error *err) MUST_USE;
/* Computes the first n rows, of which those with is_noted[n] count. */
enum status deferred_counters_compute(struct deferred_counters *l, struct row_history *h, struct totals_cache *cache,
                                      const bool *is_noted, size_t n, struct error *err) MUST_USE;
/* The values[CHUNK_ROWS] of a chosen column, with NaN for a missing one. */
const double *deferred_counters_values(const struct deferred_counters *l, size_t column);

#endif
