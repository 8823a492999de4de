/* Computes numeric counters for all rows of a chunk at once, which is faster than row by row. While a row is parsed,
 * only its times and the keys of its counter groups are saved. Vector code then computes the values from each
 * group's cached sum of events, with the same bits as row_history_count(). That sum is valid only for rows later
 * than group_totals.settled. Earlier rows, and rows whose group has events in the request itself, are computed from
 * the group's full state instead. */
#ifndef MTPS_SERVE_INFER_DEFERRED_COUNTERS_H
#define MTPS_SERVE_INFER_DEFERRED_COUNTERS_H

#include "serve/infer/row_parser.h"
#include "serve/infer/totals_cache.h"

struct deferred_counters;

/* Whether a counter's values can be computed later, for all rows of a chunk at once. */
bool deferred_counters_suit(const struct loaded_counter *c);
/* Prepares to compute the counters of the chosen columns[n_columns] for whole chunks of rows. *out lives in the
 * arena. */
enum status deferred_counters_create(const struct mtps_model *m, const bool *columns, struct arena *arena,
                                     struct deferred_counters **out, struct error *err) MUST_USE;

/* These return the number of distinct expressions in the counters' `of`, such as user_id, and the k-th one. A row's
 * values of these expressions make up the keys of its groups. */
size_t deferred_counters_n_parts(const struct deferred_counters *l);
struct counter_part_place deferred_counters_part(const struct deferred_counters *l, size_t k);
/* For the row that the parser has just read, evaluates each expression that the counters group by (their `of`, such
 * as user_id), into parts[n_parts]. The parser must have read the columns of those expressions. */
enum status deferred_counters_read_parts(const struct deferred_counters *l, struct row_parser *parser, uint64_t *parts,
                                         struct error *err) MUST_USE;

/* Saves what is needed to compute the counters of row `row` later, together with the rest of its chunk: the row's
 * times, from the parser, and `parts`, from deferred_counters_read_parts(). */
enum status deferred_counters_note(struct deferred_counters *l, struct row_parser *parser, const uint64_t *parts,
                                   size_t row, struct error *err) MUST_USE;
/* Computes the counters' values for the chunk's first n rows. is_noted[n] marks the rows that were passed to
 * deferred_counters_note(); the others need no values. */
enum status deferred_counters_compute(struct deferred_counters *l, struct row_history *h, struct totals_cache *cache,
                                      const bool *is_noted, size_t n, struct error *err) MUST_USE;
/* The values[CHUNK_ROWS] of a chosen column, with NaN for a missing one. */
const double *deferred_counters_values(const struct deferred_counters *l, size_t column);

#endif
