/* Computes the counters that named scores read, for one user and many items of the catalogue.
 *
 * It gives the values of the row parser, but parses no row for a candidate. Each part of a
 * counter's key (key.h) belongs to the user or to the item. The user's parts are read once for a
 * request. An item's parts are cached, and so are the totals of the fading counters that the item
 * alone decides.
 *
 * It is a part of a scorer, whose parser it uses. That parser's rows must be wide. */
#ifndef MTPS_SERVE_INFER_RECOMMEND_ITEM_COUNTS_H
#define MTPS_SERVE_INFER_RECOMMEND_ITEM_COUNTS_H

#include "serve/infer/recommend/items.h"

struct item_counts;

/* Prepares to compute, for many items at once, the counters that named scores read. The model must have
 * named.of_counters. *out lives in the arena. It is NULL if an expression in a counter's `of` reads both the user
 * and the item, or if a time depends on the item. */
enum status item_counts_create(struct mtps_scorer *s, const struct item_index *items, struct arena *arena,
                               struct item_counts **out, struct error *err) MUST_USE;

/* Reads the user's row[n_wide], and leaves its times in the parser. */
enum status item_counts_read_user(struct item_counts *x, const struct mtps_value *row, struct error *err) MUST_USE;

/* Computes the counters that named scores read into columns[n_columns of named.of_counters, n], for the user who was
 * read last and at most CHUNK_ROWS items. ST_DATA names an item whose value does not fit. */
enum status item_counts_fill(struct item_counts *x, const uint32_t *items, size_t n, double *columns,
                             struct error *err) MUST_USE;

#endif
