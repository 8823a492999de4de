/* Computes the counters that named scores read, for one user and many items of the catalogue.
 *
 * It gives the same values as the row parser, but parses no row for a candidate. A counter's key (key.h) is made of
 * the expressions in its `of`, each of which reads either the user or the item. The user's are evaluated once for a
 * request. An item's values are cached, and so are the totals of the decaying counters that are keyed by the item
 * alone.
 *
 * It belongs to a scorer, whose parser it uses. That parser must take rows with the optional inputs
 * (loaded_inputs.h). */
#ifndef MTPS_SERVE_INFER_RECOMMEND_ITEM_COUNTS_H
#define MTPS_SERVE_INFER_RECOMMEND_ITEM_COUNTS_H

#include "serve/infer/recommend/items.h"

struct item_counts;

/* Prepares to compute, for many items at once, the counters that named scores read. The model must have
 * named.of_counters. *out lives in the arena. It is NULL if an expression in a counter's `of` reads both the user
 * and the item, or if a time depends on the item. */
enum status item_counts_create(struct mtps_scorer *s, const struct item_index *items, struct arena *arena,
                               struct item_counts **out, struct error *err) MUST_USE;

/* Parses the user's row[n_wide], and keeps the user's values by which counters are grouped, such as the user id. The
 * parser also remembers the row's times, at which item_counts_fill() then reads the counters. */
enum status item_counts_read_user(struct item_counts *x, const struct mtps_value *row, struct error *err) MUST_USE;

/* Computes the counters that named scores read, for the user of the last item_counts_read_user() and n <= CHUNK_ROWS
 * items. The values go to columns[n_columns of named.of_counters, n]. ST_DATA names an item that has an invalid
 * value. */
enum status item_counts_fill(struct item_counts *x, const uint32_t *items, size_t n, double *columns,
                             struct error *err) MUST_USE;

#endif
